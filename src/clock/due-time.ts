import type { Clock } from '../core/clock.ts';
import { SteadyWallClock } from './steady.ts';

/**
 * Returns a function that reads wall-clock time, for computing when stored work becomes due. The returned time follows
 * a backward jump of the system clock at once, but a forward jump only after the jump has persisted. Too early is the
 * safer error: a due time far in the future would block the work, while an early due time only shortens a delay.
 */
export function wallForDueTimes(clock: Clock): () => number {
  let steady: SteadyWallClock | undefined; // created lazily: the caller may not have validated the clock yet
  return () => Math.min((steady ??= new SteadyWallClock(clock)).read(), clock.wall());
}
