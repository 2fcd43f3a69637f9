/** Finds the operation to blame in a history that is known not to be linearizable. */
import type { SequentialModel } from './model.ts';
import { Search, type LongestPrefix, type SearchOperation } from './search.ts';

/** How many steps and how much memory an explanation may take. */
export interface ExplanationBudget {
  readonly steps: number;
  readonly bytes: number;
}

/**
 * Locates the violation in a partition that failed a search with hindsight: pruning hints that the model derives from
 * the whole history. Such a search stops early, so it does not show where the history goes wrong. This function bisects
 * for the shortest non-linearizable prefix, in which completed operations are required and pending ones optional. Every
 * extension of such a prefix fails too, so the result is exact. Only if the budget runs out may a later operation be
 * blamed.
 */
export function explain<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  operations: readonly SearchOperation<Input, Output>[],
  { steps, bytes }: ExplanationBudget,
): LongestPrefix {
  const returned = operations
    .filter(({ returnedAt }) => returnedAt !== Infinity)
    .sort((a, b) => a.returnedAt - b.returnedAt || a.index - b.index);
  const stepsPerProbe = Math.ceil(steps / Math.log2(returned.length + 1));
  let order: readonly number[] = [];
  let [validCount, invalidCount] = [0, returned.length];
  while (invalidCount - validCount > 1) {
    const middle = Math.floor((validCount + invalidCount) / 2);
    const prefix = prefixOf(operations, returned.slice(0, middle));
    const hindsight = model.hindsight?.(prefix);
    const search = hindsight === null ? null : new Search(model, prefix, hindsight);
    const state = search === null ? 'impossible' : search.run(stepsPerProbe, bytes);
    if (state === 'impossible') invalidCount = middle;
    else validCount = middle;
    if (state === 'found') order = search!.order();
  }
  return { order, stuckAt: returned[invalidCount - 1]!.index, state: stateAfter(order, model, operations) };
}

/**
 * Replays the operations in `order` on the model, and returns the key of the resulting state. The search's own key is
 * unsuitable for a report, because pruning may merge several states into one key.
 */
function stateAfter<State, Input, Output>(
  order: readonly number[],
  model: SequentialModel<State, Input, Output>,
  operations: readonly SearchOperation<Input, Output>[],
): string {
  const byIndex = new Map(operations.map((operation) => [operation.index, operation]));
  let state = model.init();
  for (const index of order) {
    const { input, output } = byIndex.get(index)!;
    state = model.step(state, input, output)!;
  }
  return String(model.key(state));
}

/**
 * The prefix of the history in which exactly `returned` have completed. The other calls in it have unknown outcomes.
 */
function prefixOf<Input, Output>(
  operations: readonly SearchOperation<Input, Output>[],
  returned: readonly SearchOperation<Input, Output>[],
): SearchOperation<Input, Output>[] {
  const end = returned.at(-1)!.returnedAt;
  const required = new Set(returned);
  return operations
    .filter(({ calledAt }) => calledAt <= end)
    .map((operation) => (required.has(operation) ? operation : { ...operation, returnedAt: Infinity }));
}
