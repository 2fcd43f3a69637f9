import { checkSynchronous } from './settings.ts';

/**
 * Shrinks a failing list to a small sublist that still fails. It removes halves, then quarters, and so on down to
 * single elements ("Simplifying and Isolating Failure-Inducing Input", Zeller and Hildebrandt, 2002). Unless the budget
 * runs out, removing any one element from the result makes it pass. A smaller failing list may still exist.
 *
 * @param fails - whether a list fails; must be deterministic
 * @param budget - how often `fails` may be called
 * @throws InvalidOptionError for an async `fails`, whose promise would count as a failure
 */
export function shrink<T>(items: readonly T[], fails: (items: readonly T[]) => boolean, budget = 500): readonly T[] {
  checkSynchronous('fails', fails);
  let remaining = items;
  let tries = budget;
  for (let size = remaining.length >> 1; size >= 1;) {
    let hasRemoved = false;
    for (let start = 0; start < remaining.length && tries > 0;) {
      tries--;
      const without = [...remaining.slice(0, start), ...remaining.slice(start + size)];
      if (fails(without)) {
        remaining = without;
        hasRemoved = true;
      } else {
        start += size;
      }
    }
    if (tries === 0) break;
    if (!hasRemoved || size > 1) size >>= 1;
  }
  return remaining;
}
