import { InvalidOptionError } from '../../base/core/errors.js';
import type { TransactionState } from './store/store.js';

/** Where the coordinator keeps its decisions, such as its `TransactionStore`. */
export interface DecisionStore {
  /** Resolves with `null` for a transaction that it does not know: it was aborted, or has ended everywhere. */
  get(transaction: string): Promise<{ readonly state: TransactionState } | null>;
}

/** What was decided about a transaction. `open`: nothing yet. */
export type Decision = 'commit' | 'abort' | 'open';

/** Asks for the decision about a transaction. */
export async function decisionOf(store: DecisionStore, transaction: string): Promise<Decision> {
  const found = await store.get(transaction);
  if (found === null) return 'abort';
  if (found.state === 'open') return 'open';
  return found.state === 'committing' || found.state === 'committed' ? 'commit' : 'abort';
}

/** @throws InvalidOptionError */
export function checkStore(store: DecisionStore): DecisionStore {
  if (typeof (Object(store) as DecisionStore).get === 'function') return store;
  const allowed = 'where the coordinator keeps its decisions, such as its TransactionStore';
  throw new InvalidOptionError('store', store, allowed);
}
