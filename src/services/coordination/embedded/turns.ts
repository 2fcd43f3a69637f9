import type { Clock } from '../../../base/core/clock.js';
import { soon } from '../../../base/waiting/index.js';

/**
 * Returns a function that waits for a turn of the event loop that no other of its callers has. Long work for all
 * clients at once would cost a leader its place.
 */
export function takingTurns(clock: Clock): () => Promise<void> {
  let last = Promise.resolve();
  return () => (last = last.then(() => new Promise((resolve) => soon(clock, resolve))));
}
