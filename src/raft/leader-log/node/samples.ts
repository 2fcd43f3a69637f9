import type { NodeId } from '../../../core/node-id.ts';
import { trySend } from '../../../core/transport.ts';
import { advisedPayloadBytes } from '../../../host/driver/group.ts';
import { entryBytes } from '../entry.ts';
import { entryAt, firstIndexInMemory, termAt } from '../log.ts';
import type { AppendEntries, LeaderLogMessage } from '../messages.ts';
import { decodeEntry } from '../record-codec.ts';
import type { LeaderLogState } from '../state.ts';
import type { ResolvedNodeOptions } from './options.ts';

/**
 * Resends one entry that a follower already has, as a spot check for diverged logs.
 *
 * A member that was restored from a stale journal can vote twice in a term, so that the term has two leaders. Two logs
 * may then hold different commands at the same index and term, and the protocol would not notice. So when a leader
 * finds the last index at which a follower's log matches, it resends the command at that index, and the follower
 * compares it with its own. To the protocol, this message is a harmless duplicate.
 */
export function sendSample(
  options: ResolvedNodeOptions<unknown>,
  state: LeaderLogState,
  from: NodeId,
  reply: LeaderLogMessage,
): void {
  if (reply.type !== 'appendEntriesReply' || reply.term !== state.currentTerm) return;
  const peer = state.peers.find(({ id }) => id === from);
  // Sample only while the match index is still unknown, and not if the follower already reports a conflicting term.
  if (peer?.matchIndex !== 0 || (!reply.success && reply.conflictTerm > 0)) return;
  const index = Math.min(reply.success ? reply.matchIndex : reply.conflictIndex - 1, state.termStartIndex - 1);
  // Ignore read errors here: the journal reads of normal replication report them.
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
    index < firstIndexInMemory(log)
      ? (await journal.read(group, index, index)).map(decodeEntry)
      : [entryAt(log, index)];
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
