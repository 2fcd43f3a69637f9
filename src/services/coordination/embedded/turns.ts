import type { Clock } from '../../../core/clock.ts';
import { soon } from '../../../core/waiting/index.ts';

/**
 * Returns a function that yields to the event loop. Concurrent callers resume one per event loop iteration, because
 * serving all clients at once could block a leader for so long that it loses leadership.
 */
export function createTurnQueue(clock: Clock): () => Promise<void> {
  let last = Promise.resolve();
  return () => (last = last.then(() => new Promise((resolve) => soon(clock, resolve))));
}
