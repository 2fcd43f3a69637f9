import { QuorateError } from '../../base/core/errors.js';

/** How many counts run concurrently. Kept low, because workers and consumers need connections too. */
const AT_ONCE = 4;

/** How many names an error lists. */
const NAMED = 20;

/** Calls `count` for each queue or group, a few at a time. */
export async function inRounds<Item, Counts>(
  items: readonly Item[],
  signal: AbortSignal,
  count: (item: Item) => Promise<Counts>,
): Promise<Counts[]> {
  const all: Counts[] = [];
  while (all.length < items.length) {
    signal.throwIfAborted();
    all.push(...(await Promise.all(items.slice(all.length, all.length + AT_ONCE).map(count))));
  }
  return all;
}

/** The `not-found` error for a name that the engine does not know. Lists the known names. */
export function notListed(what: string, names: readonly string[], remedy = 'check the name'): QuorateError {
  const known = names.slice(0, NAMED).join(', ') + (names.length > NAMED ? ' and more' : '');
  return new QuorateError('not-found', `${what}; known names: ${known || 'none'}; ${remedy}`);
}
