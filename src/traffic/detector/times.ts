import { InvalidOptionError } from '../../base/core/errors.ts';

/**
 * Times that differ by more than this (about 32 years) must come from different clocks, such as `Date.now()` and
 * `performance.now()`.
 */
export const CLOCKS_APART_MS = 1e12;

/** Validates a time in milliseconds. Converts a `Date` or a numeric string. @throws InvalidOptionError */
export function readTime(name: string, time: unknown): number {
  return typeof time === 'number' && !isNaN(time) ? time : convertTime(name, time);
}

function convertTime(name: string, time: unknown): number {
  const ms = Number(time || NaN);
  if (Number.isNaN(ms)) throw new InvalidOptionError(name, time, 'a time in milliseconds, such as performance.now()');
  return ms;
}
