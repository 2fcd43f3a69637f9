import { sharedWeakMap } from '../../core/copies.ts';
import type { Journal } from '../../core/journal.ts';

/** The state that outlives the nodes that use one journal. Both maps are keyed by group. */
interface JournalState {
  /** A promise that resolves when all checkpoints started so far have ended. */
  readonly pendingCheckpoints: Map<string, Promise<void>>;
  /** The total size of the records in the last replay. */
  readonly replayedBytes: Map<string, number>;
}

/** A table, because a custom journal is the user's object, and may be frozen. */
// eslint-disable-next-line no-restricted-syntax -- users implement journals
const states = /* @__PURE__ */ sharedWeakMap<Journal, JournalState>('journals');

/** Returns the shared state of a journal, and creates it on first use. */
export function journalStateOf(journal: Journal): JournalState {
  return states.getOrInsertComputed(journal, () => ({ pendingCheckpoints: new Map(), replayedBytes: new Map() }));
}
