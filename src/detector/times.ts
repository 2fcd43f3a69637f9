import { InvalidOptionError } from '../core/errors.ts';

/**
 * Times that differ by more than this (about 32 years) must come from different clocks, such as `Date.now()` and
 * `performance.now()`.
 */
export const CLOCKS_APART_MS = 1e12;

/** Validates a time in milliseconds. @throws InvalidOptionError */
export function readTime(name: string, time: unknown): number {
  if (typeof time === 'number' && !isNaN(time)) return time;
  throw new InvalidOptionError(name, time, 'a time in milliseconds, such as performance.now()');
}
