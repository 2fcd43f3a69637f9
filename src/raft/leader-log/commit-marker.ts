import { commitMarker } from '../../host/log/markers.ts';
import type { Introduced } from './entry.ts';
import { termAt } from './log.ts';
import type { LeaderLogState } from './state.ts';

/*
 * A node records its commit index in the journal as a commit marker, so that even after a restart it can refuse a
 * leader that lacks committed entries. The protocol does not need the marker: no message waits for it, and no entry is
 * applied because of it.
 */

/** The highest index that this server has known to be committed, including before a restart. */
export function highestKnownCommit({ commitIndex, notedCommit: markedIndex = 0 }: LeaderLogState): number {
  return Math.max(commitIndex, markedIndex);
}

/**
 * Returns the next commit marker, which the caller must write; `null` if the last marker (`state.notedCommit`) is up to
 * date. Markers reuse the record type `introduced`, which stores a string under a key.
 */
export function takeCommitMarker(state: LeaderLogState): Introduced | null {
  const { log, notedCommit: markedIndex = 0 } = state;
  const index = Math.min(state.commitIndex, state.storedIndex);
  if (index <= Math.max(markedIndex, log.snapshotIndex)) return null;
  state.notedCommit = index;
  return { type: 'introduced', ...commitMarker.set(state, { index, term: termAt(log, index)! }) };
}

/**
 * Restores the commit marker after the journal is replayed. Stored format: a release without markers may have replaced
 * the marked entry, so the marker counts only if its term matches.
 */
export function restoreCommitMarker(state: LeaderLogState): void {
  const marker = commitMarker.read(state);
  if (marker !== null && termAt(state.log, marker.index) === marker.term) state.notedCommit = marker.index;
}
