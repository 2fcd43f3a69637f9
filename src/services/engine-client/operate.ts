/** Helpers for the administrative calls of jobs and streams. */
import { QuorateError } from '../../core/errors.ts';

/** How many count queries run concurrently. Kept low, because workers and consumers need connections too. */
const CONCURRENCY = 4;

/** How many names an error lists. */
const MAX_LISTED_NAMES = 20;

/** Calls `count` for each item, a few at a time. */
export async function countInBatches<Item, Counts>(
  items: readonly Item[],
  signal: AbortSignal,
  count: (item: Item) => Promise<Counts>,
): Promise<Counts[]> {
  const results: Counts[] = [];
  while (results.length < items.length) {
    signal.throwIfAborted();
    results.push(...(await Promise.all(items.slice(results.length, results.length + CONCURRENCY).map(count))));
  }
  return results;
}

/** The `not-found` error for a name that the engine does not know. Lists the known names. */
export function unknownNameError(problem: string, names: readonly string[], remedy = 'check the name'): QuorateError {
  const nameList = names.slice(0, MAX_LISTED_NAMES).join(', ') + (names.length > MAX_LISTED_NAMES ? ' and more' : '');
  return new QuorateError('not-found', `${problem}; known names: ${nameList || 'none'}; ${remedy}`);
}
