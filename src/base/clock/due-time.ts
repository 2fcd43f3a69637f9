import type { Clock } from '../core/clock.js';
import { SteadyWallClock } from './steady.js';

/**
 * Returns a wall clock for computing stored due times. It follows a backward jump at once, but a forward jump only if
 * the jump persists: a due time that is too late blocks work, while an early one only shortens a delay.
 */
export function wallForDueTimes(clock: Clock): () => number {
  let steady: SteadyWallClock | undefined; // created lazily: the caller may not have validated the clock yet
  return () => Math.min((steady ??= new SteadyWallClock(clock)).read(), clock.wall());
}
