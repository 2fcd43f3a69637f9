import { BEGIN, isFailure } from './records.ts';
import type { TransactionHistory, TransactionState } from './store/store.ts';

/**
 * Where the coordinator keeps its decisions, such as its `TransactionStore`. If you wrap that store, return the whole
 * result of its `get`: the `steps` in that result show which branches failed.
 */
export interface DecisionStore {
  /**
   * Returns the state of a transaction. Resolves with `null` for an unknown transaction. Such a transaction was
   * aborted, or has ended in all its branches.
   */
  get(transaction: string): Promise<{ readonly state: TransactionState } | null>;
}

/** The decision on a transaction; `open` if there is none yet. */
export type Decision = 'commit' | 'abort' | 'open';

/**
 * Reads the decision for a branch. It is the transaction's decision, unless the branch's step failed and the saga
 * continued without it.
 */
export async function readDecision(store: DecisionStore, transaction: string, branch: string): Promise<Decision> {
  const found = await store.get(transaction);
  if (found === null) return 'abort';
  if (found.state === 'open') return 'open';
  if (found.state !== 'committing' && found.state !== 'committed') return 'abort';
  const { steps } = found as Partial<TransactionHistory>;
  const recordOf = (name: string): string | undefined =>
    Array.isArray(steps) ? (steps as TransactionHistory['steps']).find((step) => step.name === name)?.value : undefined;
  const outcome = recordOf(branch);
  if (outcome !== undefined) return isFailure(outcome) ? 'abort' : 'commit';
  // A step that has begun but has no outcome may still fail, so its branch is undecided.
  return found.state === 'committing' && recordOf(BEGIN + branch) !== undefined ? 'open' : 'commit';
}
