import type { Clock } from '../core/clock.js';
import { SteadyWall } from './steady.js';

/**
 * The time of day for due times that are stored. One that is too late holds work back, while one that is too early only shortens a pause.
 * So it follows a jump back at once, and a jump forward only when that lasts.
 */
export function wallForDueTimes(clock: Clock): () => number {
  let steady: SteadyWall | undefined; // its owner may not have checked the clock yet
  return () => Math.min((steady ??= new SteadyWall(clock)).read(), clock.wall());
}
