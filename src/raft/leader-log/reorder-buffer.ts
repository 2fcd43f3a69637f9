/**
 * A follower's reorder buffer: the appends and snapshot chunks that arrive before the follower can use them. They are
 * handled again once the gap before them has closed. To the other rules this looks like a network that duplicates
 * messages.
 */
import type { NodeId } from '../../core/node-id.ts';
import { MAX_INFLIGHT_BYTES, MAX_INFLIGHT_MESSAGES } from '../../host/consensus/send-window.ts';
import type { Server } from './context.ts';
import { entriesBytes } from './entry.ts';
import type { AppendEntries, InstallSnapshot } from './messages.ts';
import type { LeaderLogState } from './state.ts';

type Replication = AppendEntries | InstallSnapshot;

export interface EarlyMessage {
  readonly message: Replication;
  /** The last log index, or the snapshot offset, that the message follows. */
  readonly position: number;
  readonly bytes: number;
}

/** Buffers a message of the leader if it is early. The follower still answers it, which reports the gap. */
export function bufferIfEarly({ state, options }: Server, from: NodeId, message: Replication): void {
  const isAppend = message.type === 'appendEntries';
  // On an ordered transport a gap is a loss, and the leader resends all appends after it.
  if (isAppend && options.ordered) return;
  const position = isAppend ? message.prevLogIndex : message.offset;
  if (from !== state.leader || !isEarly(state, position) || !isCurrent(state, message)) return;
  const bytes = isAppend ? entriesBytes(message.entries) : message.data.length;
  if (bytes > 0) insert((state.earlyMessages ??= []), { message, position, bytes });
}

/** Removes and returns a buffered message whose gap has closed. Empties a buffer that has become obsolete. */
export function takeReordered(state: LeaderLogState): Replication | undefined {
  const first = state.earlyMessages?.[0];
  if (first === undefined) return undefined;
  if (!isCurrent(state, first.message)) return void (state.earlyMessages = []);
  return isEarly(state, first.position) ? undefined : state.earlyMessages!.shift()!.message;
}

/** Whether a message belongs to the current leader, and to the snapshot that is being received, if any. */
function isCurrent({ leader, currentTerm, install }: LeaderLogState, message: Replication): boolean {
  if (leader === null || message.term !== currentTerm) return false;
  if (install?.from !== leader) return message.type === 'appendEntries';
  return message.type === 'installSnapshot' && message.lastIncludedIndex === install.index;
}

function isEarly({ leader, install, log }: LeaderLogState, position: number): boolean {
  return install?.from === leader ? install.busy || position > install.offset : position > log.lastIndex;
}

function insert(buffer: EarlyMessage[], added: EarlyMessage): void {
  const before = buffer.findLastIndex(({ position }) => position <= added.position);
  if (buffer[before]?.position === added.position) return;
  buffer.splice(before + 1, 0, added);
  // If the buffer is too large, drop the messages with the highest positions. The byte limit is doubled because a
  // sender may exceed its window by one message.
  let total = 0;
  const firstOverLimit = buffer.findIndex(({ bytes }) => (total += bytes) > 2 * MAX_INFLIGHT_BYTES);
  buffer.splice(firstOverLimit < 0 ? MAX_INFLIGHT_MESSAGES : Math.min(firstOverLimit, MAX_INFLIGHT_MESSAGES));
}
