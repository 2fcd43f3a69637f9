import type { Clock } from '../core/clock.js';
import { SteadyWallClock } from './steady.js';

/**
 * Returns a function that reads wall-clock time, for computing when stored work becomes due. If the system clock jumps
 * backward, it follows at once; if forward, only once the jump has persisted. It errs on the early side because a due
 * time far in the future would block the work, while an early one only shortens a delay.
 */
export function wallForDueTimes(clock: Clock): () => number {
  let steady: SteadyWallClock | undefined; // created lazily: the caller may not have validated the clock yet
  return () => Math.min((steady ??= new SteadyWallClock(clock)).read(), clock.wall());
}
