/** Validates the timestamps and saved states that are passed to failure detectors. */
import { InvalidOptionError } from '../core/errors.ts';
import { CLOCKS_APART_MS, readTime } from './times.ts';

/** Every saved state begins with two times, which may be `-Infinity`. */
const LEADING_TIMES = 2;

/** Reads a saved state, which may come from JSON. @throws InvalidOptionError unless it has `length` numbers */
export function readState(state: readonly number[], length: number): number[] {
  // JSON writes -Infinity as null.
  const numbers = Array.from(state ?? [], (value, index) => Number(value ?? (index < LEADING_TIMES ? -Infinity : NaN)));
  if (numbers.length !== length || numbers.some(isNaN))
    throw new InvalidOptionError('state', state, `${length} numbers`);
  return numbers;
}

/**
 * Validates the current time that is passed to a query such as `isSuspect`. It may be a little before `from`, the time
 * of the last heartbeat. It may also be 0, which callers use for "not started".
 */
export function readNow(now: number, from: number): number {
  return isInOrder(now, from) ? now : validateNow(now, from);
}

/** The fast path of validation: whether `time` is a finite number, and not before `last`. */
function isInOrder(time: number, last: number): boolean {
  return typeof time === 'number' && time >= last && time < Infinity;
}

/**
 * The slow path of `readNow`: checks that `now` is a number, and not decades before `from`, which would
 * mean that they come from different clocks.
 *
 * @throws InvalidOptionError
 */
function validateNow(now: number, from: number): number {
  readTime('now', now);
  if (now > 0 && from - now > CLOCKS_APART_MS)
    throw new InvalidOptionError('now', now, `on the clock of the last heartbeat, ${from}`);
  return now;
}

/** Checks that `at` is a finite time, and not before `last`. @throws InvalidOptionError */
export function checkTime(at: number, last: number): void {
  if (isInOrder(at, last)) return;
  throw new InvalidOptionError(
    'at',
    at,
    `a finite time in milliseconds${last > -Infinity ? `, ${last} or later` : ''}`,
  );
}
