import { sleepInBackground } from '../../src/core/waiting/index.ts';
import { systemClock } from '../../src/entries/core.ts';
import { nextTurn } from './next-turn.ts';

/** Polls the condition every 20 ms until it holds. A rejection counts as false. */
export async function until(condition: () => Promise<boolean>): Promise<void> {
  while (!(await condition().catch(() => false))) await sleepInBackground(systemClock, 20);
}

/**
 * Checks the condition at each turn of the event loop until it holds. Throws after 30 seconds.
 *
 * @param expected - describes the condition in the error
 */
export async function spinUntil(
  condition: () => boolean,
  expected: string | (() => string) = String(condition),
): Promise<void> {
  const deadline = performance.now() + 30_000;
  while (!condition()) {
    if (performance.now() > deadline)
      throw new Error(`timed out after 30 seconds: ${typeof expected === 'string' ? expected : expected()}`);
    await nextTurn();
  }
}
