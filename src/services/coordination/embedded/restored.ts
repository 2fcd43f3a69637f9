import { headOf, type WritableStore } from './rows.js';
import { forgetOldest } from './write.js';

/**
 * The store was restored from a backup: its revisions go on above `revision`, and the keys keep theirs. The history is forgotten, since
 * watches may have seen changes that the backup lacks: they list again.
 */
export function skipToRevision(state: WritableStore, revision: number): void {
  while (state.history.size > 0) forgetOldest(state);
  const skipped = Math.max(revision - headOf(state).revision, 1);
  state.writes.add(skipped);
  state.forgotten.add(skipped);
}
