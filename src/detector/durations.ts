import { checkNumber } from '../core/options.ts';

/** Checks that a duration in milliseconds is at least a microsecond, and returns it. @throws InvalidOptionError */
export function checkDuration(name: string, ms: number): number {
  return checkNumber(name, ms, { min: 0.001, integer: false });
}
