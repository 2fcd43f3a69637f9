import type { NodeId } from '../../../../base/core/node-id.js';
import { trySend } from '../../../../base/core/transport.js';
import { advisedPayloadBytes } from '../../../../io/driver/group.js';
import { entryBytes } from '../entry.js';
import { entryAt, memoryFrom, termAt } from '../log.js';
import type { AppendEntries, LeaderLogMessage } from '../messages.js';
import { decodeEntry } from '../record-codec.js';
import type { LeaderLogState } from '../state.js';
import type { ResolvedNodeOptions } from './options.js';

/**
 * A member on an old copy can vote twice in a term. Two logs then hold different commands under the same index and
 * term, and the protocol takes them for equal. So when a leader finds where a follower's log joins its own, it sends
 * the command at that index once more, for the follower to compare. The protocol treats it as a duplicate.
 */
export function sendSample(
  options: ResolvedNodeOptions<unknown>,
  state: LeaderLogState,
  from: NodeId,
  reply: LeaderLogMessage,
): void {
  if (reply.type !== 'appendEntriesReply' || reply.term !== state.currentTerm) return;
  const peer = state.peers.find(({ id }) => id === from);
  if (peer?.matchIndex !== 0 || (!reply.success && reply.conflictTerm > 0)) return;
  const index = Math.min(reply.success ? reply.matchIndex : reply.conflictIndex - 1, state.termStartIndex - 1);
  // The reads that replication needs report a broken journal.
  sendEntry(options, state, from, index).catch(() => undefined);
}

async function sendEntry(
  { journal, group, channel }: ResolvedNodeOptions<unknown>,
  state: LeaderLogState,
  to: NodeId,
  index: number,
): Promise<void> {
  const { log, currentTerm: term } = state;
  const prevLogTerm = termAt(log, index - 1);
  if (prevLogTerm === undefined) return;
  const [entry] =
    index < memoryFrom(log) ? (await journal.read(group, index, index)).map(decodeEntry) : [entryAt(log, index)];
  if (entry?.type !== 'command' || state.role !== 'leader' || state.currentTerm !== term) return;
  if (entryBytes(entry) > advisedPayloadBytes(channel, to)) return;
  const sample: AppendEntries = {
    type: 'appendEntries',
    term,
    prevLogIndex: index - 1,
    prevLogTerm,
    entries: [entry],
    leaderCommit: 0,
    round: 0,
  };
  trySend(channel, to, sample);
}
