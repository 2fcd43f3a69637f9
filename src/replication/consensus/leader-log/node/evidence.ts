import type { Confirmed, Evidence } from '../../../log/witness.js';
import { memberIdsIn } from '../configuration.js';
import { termAt } from '../log.js';
import type { LeaderLogMessage } from '../messages.js';
import { configurationIndex, currentConfiguration, type LeaderLogState } from '../state.js';

/** What the messages of a log prove of journals that have lost entries. */
export function evidenceOf(state: LeaderLogState): Evidence<LeaderLogMessage> {
  return {
    reign: () => (state.role === 'leader' ? state.currentTerm : 0),
    committed: () => state.commitIndex,
    confirms: (message) => {
      if (message.type !== 'appendEntriesReply' || !message.success || message.term !== state.currentTerm) return 0;
      // What ends before the last change of members may be a late answer of a former member with this id.
      const { matchIndex } = message;
      return matchIndex >= configurationIndex(state) && matchIndex <= state.log.lastIndex ? matchIndex : 0;
    },
    lacks: (message, confirmed) => lacks(state, message, confirmed),
    contradicts: (message) => contradicts(state, message),
  };
}

/** Its log ends before what it had confirmed, or has an older term there. */
function lacks({ currentTerm, log }: LeaderLogState, message: LeaderLogMessage, { index, round }: Confirmed): boolean {
  if (message.type !== 'appendEntriesReply' || message.success) return false;
  if (message.term !== currentTerm || message.round <= round) return false;
  if (message.conflictTerm === 0) return message.conflictIndex <= index;
  return message.conflictTerm < (termAt(log, Math.min(message.prevLogIndex, index)) ?? 0);
}

/** The leader of this or a later term has all that is committed here (section 5.4.3). By log matching, one entry tells. */
function contradicts(state: LeaderLogState, message: LeaderLogMessage): number {
  if (message.type !== 'appendEntries' && message.type !== 'installSnapshot') return 0;
  if (message.term < state.currentTerm) return 0;
  // A founder that leads alone has lost its journal, and the machine says so.
  if (state.role === 'leader' && memberIdsIn(currentConfiguration(state)).length === 1) return 0;
  if (message.type === 'installSnapshot') return differsAt(state, message.lastIncludedIndex, message.lastIncludedTerm);
  const { prevLogIndex, prevLogTerm, entries } = message;
  const count = Math.min(entries.length, state.commitIndex - prevLogIndex);
  if (count <= 0) return differsAt(state, prevLogIndex, prevLogTerm);
  return differsAt(state, prevLogIndex + count, entries[count - 1]!.term);
}

/** Of an entry that a snapshot has swallowed only the highest possible term is known. */
function differsAt({ commitIndex, log }: LeaderLogState, index: number, term: number): number {
  if (index > commitIndex) return 0;
  const own = termAt(log, index);
  return (own === undefined ? term > log.snapshotTerm : term !== own) ? index : 0;
}
