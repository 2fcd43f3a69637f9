import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';

/** When to stop restarting a program that keeps exiting. */
export interface IntensityOptions {
  /** How many restarts are allowed within `withinMs`; 0 to 1000. */
  readonly restarts: number;
  /** The time window for `restarts`, in milliseconds. */
  readonly withinMs: number;
}

/** The keys of the option `giveUp`. */
export const GIVE_UP_KEYS = 'restarts withinMs';

/**
 * Counts restarts as supervisors of Erlang do: more than `restarts` within `withinMs` are too many, and a restart exactly `withinMs` ago still
 * counts.
 */
export class Intensity {
  readonly #limit: IntensityOptions | undefined;
  /** The latest restarts: one more than allowed at most. */
  #times: readonly number[] = [];

  /** @param limit - `undefined` for none */
  constructor(limit: IntensityOptions | undefined) {
    this.#limit = limit;
  }

  /** Counts one more, and says whether it is one too many. */
  isExceededAt(now: number): boolean {
    if (this.#limit === undefined) return false;
    const { restarts, withinMs } = this.#limit;
    this.#times = [...this.#times.filter((time) => now - time <= withinMs), now].slice(-restarts - 1);
    return this.#times.length > restarts;
  }

  /** Forgets what it has counted, when an operator starts the program. */
  reset(): void {
    this.#times = [];
  }
}

/** @throws InvalidOptionError */
export function checkIntensity(options: IntensityOptions | undefined): IntensityOptions | undefined {
  if (options === undefined) return undefined;
  const { restarts, withinMs } = checkOptions('giveUp', options, 'an object with restarts and withinMs');
  checkOptionKeys('giveUp', options, GIVE_UP_KEYS);
  return {
    restarts: checkNumber('giveUp.restarts', restarts, { min: 0, max: 1000 }),
    withinMs: checkNumber('giveUp.withinMs', withinMs, { min: 1 }),
  };
}
