import { headOf, type WritableStore } from './rows.ts';
import { compactOldest } from './write.ts';

/**
 * After a restore from backup, makes new revisions continue above `revision`. Existing keys keep their revisions.
 * Clears the history to force watches to resync, since they may have seen changes that the backup lacks. The skipped
 * revisions count as both written (`writes`) and compacted (`forgotten`).
 */
export function skipToRevision(state: WritableStore, revision: number): void {
  while (state.history.size > 0) compactOldest(state);
  const skipped = Math.max(revision - headOf(state).revision, 1);
  state.writes.add(skipped);
  state.forgotten.add(skipped);
}
