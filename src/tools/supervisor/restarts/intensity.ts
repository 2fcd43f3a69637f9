import { checkNumber, checkOptionKeys, checkOptions } from '../../../core/options.ts';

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
 * Limits restart intensity like an Erlang supervisor: more than `restarts` within `withinMs` are too many, and a
 * restart exactly `withinMs` ago still counts.
 */
export class Intensity {
  readonly #limit: IntensityOptions | undefined;
  /** The times of the most recent restarts, up to one more than the limit. */
  #restartTimes: readonly number[] = [];

  /** @param limit - `undefined` for no limit */
  constructor(limit: IntensityOptions | undefined) {
    this.#limit = limit;
  }

  /** Records a restart, and returns whether it exceeds the limit. */
  isExceededAt(now: number): boolean {
    if (this.#limit === undefined) return false;
    const { restarts, withinMs } = this.#limit;
    this.#restartTimes = [...this.#restartTimes.filter((time) => now - time <= withinMs), now].slice(-restarts - 1);
    return this.#restartTimes.length > restarts;
  }

  /** Clears the count. Called when an operator starts the program. */
  reset(): void {
    this.#restartTimes = [];
  }
}

/** Validates the `giveUp` option. @throws InvalidOptionError */
export function checkIntensity(options: IntensityOptions | undefined): IntensityOptions | undefined {
  if (options === undefined) return undefined;
  const { restarts, withinMs } = checkOptions('giveUp', options, 'an object with restarts and withinMs');
  checkOptionKeys('giveUp', options, GIVE_UP_KEYS);
  return {
    restarts: checkNumber('giveUp.restarts', restarts, { min: 0, max: 1000 }),
    withinMs: checkNumber('giveUp.withinMs', withinMs, { min: 1 }),
  };
}
