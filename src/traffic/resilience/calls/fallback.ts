import { meaningOf } from '../../../base/core/error-meaning.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { signalOf, type CallOptions, type Policy, type Task } from '../policy.js';
import { isSameEverywhere } from '../verdict.js';

/** Gives what a call returns instead of failing. */
export type FallbackTask<T> = (error: unknown, signal: AbortSignal | undefined) => T | Promise<T>;

/** Options of {@link Fallback}. */
export interface FallbackOptions<T> {
  /** Gives another result when a call failed, such as a stored one. It must be of the type that the tasks return. */
  readonly use: FallbackTask<T>;
  /** The same when a limit or a breaker refused the call: then the server was not asked. @defaultValue `use` */
  readonly useWhenRefused?: FallbackTask<T>;
  /** Whether an error has a fallback. @defaultValue all but wrong values, which the caller must hear of */
  readonly applies?: (error: unknown) => boolean;
  /**
   * How many asynchronous fallbacks may run at a time, for those that could overload something else. Further calls fail.
   *
   * @defaultValue any number, since calls fail in bursts
   */
  readonly maxConcurrent?: number;
}

/** What {@link Fallback.status} returns. */
export interface FallbackStatus {
  /** How many calls got another result since it was made. */
  readonly used: number;
  readonly inFlight: number;
}

/** Gives callers another result when a call fails. Not when the caller gave up. Belongs outside of all other policies. */
export class Fallback<Result> implements Policy {
  readonly kind = 'fallback';
  readonly #use: FallbackTask<Result>;
  readonly #useWhenRefused: FallbackTask<Result>;
  readonly #applies: (error: unknown) => boolean;
  readonly #maxConcurrent: number;
  #inFlight = 0;
  #used = 0;

  /** @throws InvalidOptionError */
  constructor(options: FallbackOptions<Result>) {
    const { use, useWhenRefused = use, maxConcurrent } = checkOptions('options', options, 'an object with use');
    checkOptionKeys('Fallback', options, 'use useWhenRefused applies maxConcurrent');
    this.#use = checkFunction('use', use);
    this.#useWhenRefused = checkFunction('useWhenRefused', useWhenRefused);
    this.#applies = checkFunction('applies', options.applies ?? ((error) => !isSameEverywhere(error)));
    this.#maxConcurrent =
      maxConcurrent === undefined ? Infinity : checkNumber('maxConcurrent', maxConcurrent, { min: 1 });
  }

  /**
   * Runs a task.
   *
   * @throws what the task throws when there is no fallback for it; what the fallback throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    try {
      return await task(signal);
    } catch (error) {
      if (signal?.aborted === true || this.#inFlight >= this.#maxConcurrent || !this.#applies(error)) throw error;
      const { fault, duration, outcome } = meaningOf(error);
      const isRefused = fault === 'caller' && duration === 'temporary' && outcome === 'failed';
      this.#inFlight++;
      try {
        // That the types are the same only the user can say: a policy runs tasks of any type.
        const given = (isRefused ? this.#useWhenRefused : this.#use)(error, signal) as unknown as T | Promise<T>;
        const isPending = typeof (given as Partial<Promise<T>> | undefined)?.then === 'function';
        const result = isPending ? await given : given; // a plain value holds no place
        this.#used++;
        return result;
      } finally {
        this.#inFlight--;
      }
    }
  }

  /** How often it was needed. */
  status(): FallbackStatus {
    return { used: this.#used, inFlight: this.#inFlight };
  }
}
