import type { Clock } from '../../../base/core/clock.js';
import { soon } from '../../../base/waiting/index.js';

/**
 * Returns a function that waits for an event loop turn, giving each caller a separate turn. Serving all clients in one
 * turn could block a leader long enough to lose leadership.
 */
export function createTurnQueue(clock: Clock): () => Promise<void> {
  let last = Promise.resolve();
  return () => (last = last.then(() => new Promise((resolve) => soon(clock, resolve))));
}
