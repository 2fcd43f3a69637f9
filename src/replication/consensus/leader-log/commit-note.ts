import { commitNote } from '../../log/notes.js';
import type { Introduced } from './entry.js';
import { termAt } from './log.js';
import type { LeaderLogState } from './state.js';

/*
 * A node notes its commit index in the journal, so that it can refuse a leader that lacks committed entries after a
 * restart too. The protocol does not need the note: no message waits for it, and no entry is applied because of it.
 */

/** The highest index that this server has known to be committed, in this run or an earlier one. */
export function knownCommit({ commitIndex, notedCommit = 0 }: LeaderLogState): number {
  return Math.max(commitIndex, notedCommit);
}

/** Returns the next note, which the caller must write; `null` if the journal already shows what is committed. */
export function takeCommitNote(state: LeaderLogState): Introduced | null {
  const { log, notedCommit = 0 } = state;
  const index = Math.min(state.commitIndex, state.storedIndex);
  if (index <= Math.max(notedCommit, log.snapshotIndex)) return null;
  state.notedCommit = index;
  return { type: 'introduced', ...commitNote.set(state, { index, term: termAt(log, index)! }) };
}

/** Reads the note after a replay. Ignores it if an older version has replaced the entry since. */
export function recallCommit(state: LeaderLogState): void {
  const noted = commitNote.read(state);
  if (noted !== null && termAt(state.log, noted.index) === noted.term) state.notedCommit = noted.index;
}
