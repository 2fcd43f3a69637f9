/** Detects members whose logs have diverged, for example after a restore from a stale journal. */
import { equalBytes } from '../../../core/bytes.ts';
import type { AckedPosition, DivergenceChecks } from '../../../host/log/divergence-detector.ts';
import { highestKnownCommit } from '../commit-marker.ts';
import { memberIdsIn } from '../configuration.ts';
import type { Entry } from '../entry.ts';
import { entryAt, firstIndexInMemory, termAt, type LogState } from '../log.ts';
import { isReplication, type LeaderLogMessage } from '../messages.ts';
import { configurationIndex, currentConfiguration, type LeaderLogState } from '../state.ts';

/**
 * Creates the checks that detect, from messages, that a member's journal has lost entries:
 * - `leaderTerm`: the term in which this server leads, or 0;
 * - `confirms`: the index that a follower's reply acknowledges;
 * - `lacks`: whether a follower has lost entries that it acknowledged;
 * - `contradicts`: an index at which a leader's log conflicts with this log.
 */
export function createDivergenceChecks(state: LeaderLogState): DivergenceChecks<LeaderLogMessage> {
  return {
    leaderTerm: () => (state.role === 'leader' ? state.currentTerm : 0),
    committed: () => highestKnownCommit(state),
    confirms: (message) => {
      if (message.type !== 'appendEntriesReply' || !message.success || message.term !== state.currentTerm) return 0;
      // A match index before the last membership change may be a late reply from a former member with the same id.
      const { matchIndex } = message;
      return matchIndex >= configurationIndex(state) && matchIndex <= state.log.lastIndex ? matchIndex : 0;
    },
    lacks: (message, confirmed) => lostAckedEntries(state, message, confirmed),
    contradicts: (message) => findConflict(state, message),
  };
}

/**
 * Whether a rejected append shows that the follower has lost an entry that it acknowledged earlier: its log now ends
 * before that index, or has an older term there.
 */
function lostAckedEntries(
  { currentTerm, log }: LeaderLogState,
  message: LeaderLogMessage,
  { index, round }: AckedPosition,
): boolean {
  if (message.type !== 'appendEntriesReply' || message.success) return false;
  if (message.term !== currentTerm || message.round <= round) return false;
  // A `conflictTerm` of 0 means that the follower's log is too short, and ends just before `conflictIndex`.
  if (message.conflictTerm === 0) return message.conflictIndex <= index;
  return message.conflictTerm < (termAt(log, Math.min(message.prevLogIndex, index)) ?? 0);
}

/**
 * Returns a committed index at which the sender's log differs from this log; 0 for none. A leader of this or a later
 * term must have every committed entry (section 5.4.3). By the Log Matching Property, comparing one entry is enough.
 */
function findConflict(state: LeaderLogState, message: LeaderLogMessage): number {
  if (!isReplication(message)) return 0;
  if (message.term < state.currentTerm) return 0;
  // A sole member that hears from another leader must have lost its journal and bootstrapped again. The machine's
  // admission check reports that case, so it is skipped here.
  if (state.role === 'leader' && memberIdsIn(currentConfiguration(state)).length === 1) return 0;
  if (message.type === 'installSnapshot') return differsAt(state, message.lastIncludedIndex, message.lastIncludedTerm);
  const { prevLogIndex, prevLogTerm, entries } = message;
  const conflict = prevLogIndex < state.log.lastIndex && entries.find((entry) => hasConflictingEntry(state.log, entry));
  if (conflict) return conflict.index;
  const committedCount = Math.min(entries.length, highestKnownCommit(state) - prevLogIndex);
  if (committedCount <= 0) return differsAt(state, prevLogIndex, prevLogTerm);
  return differsAt(state, prevLogIndex + committedCount, entries[committedCount - 1]!.term);
}

/**
 * Returns `index` if the entry there is committed and does not have `term`, else 0. The term of a compacted entry is
 * unknown, but cannot exceed the snapshot's term, so only a higher `term` is a conflict.
 */
function differsAt(state: LeaderLogState, index: number, term: number): number {
  if (index > highestKnownCommit(state)) return 0;
  const { log } = state;
  const localTerm = termAt(log, index);
  return (localTerm === undefined ? term > log.snapshotTerm : term !== localTerm) ? index : 0;
}

/**
 * Whether the in-memory log has a different entry at this command's index and term, which means that the term had two
 * leaders.
 */
function hasConflictingEntry(log: LogState, { type, index, term, data }: Entry): boolean {
  if (type !== 'command' || index < firstIndexInMemory(log) || termAt(log, index) !== term) return false;
  const local = entryAt(log, index);
  return local.type !== 'command' || !equalBytes(local.data, data);
}
