import { checkNumber } from '../../base/core/options.js';

/** Checks that a duration in milliseconds is at least a microsecond, and returns it. @throws InvalidOptionError */
export function checkDuration(name: string, ms: number): number {
  return checkNumber(name, ms, { min: 0.001, integer: false });
}

/** Options into which a program may spread the result of `configureNfdS` or `configureNfdE`. */
export type Configured<Options> = Options & { readonly quality?: unknown };
