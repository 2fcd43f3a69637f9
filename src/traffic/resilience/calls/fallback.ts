import { ignoreRejection, isPromise } from '../../../core/callback-results.ts';
import { signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import { isCallersMistake, isOwnLimit, quorateCauseOf } from '../../../core/calls/verdict.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { afterUserCode, hadNoEffect, isDefiniteRefusal } from '../../../core/outcome.ts';

/** Computes the result to return in place of an error. */
export type FallbackTask<T> = (error: unknown, signal: AbortSignal | undefined) => T | Promise<T>;

/** Options of {@link Fallback}. */
export interface FallbackOptions<T> {
  /**
   * Computes a substitute result, such as a cached one, when a call fails. It must have the type that the tasks return.
   */
  readonly use: FallbackTask<T>;
  /**
   * The fallback to run instead of `use` when a limit or a breaker refused the call before it reached the server.
   *
   * @defaultValue `use`
   */
  readonly useWhenRefused?: FallbackTask<T>;
  /**
   * Whether to use the fallback for this error.
   *
   * @defaultValue a function that returns true unless the call is invalid, or a healthy server has refused it, as
   * with status 403, `not-found` or a code that an RPC handler defines
   */
  readonly applies?: (error: unknown) => boolean;
  /**
   * The maximum number of asynchronous fallbacks that run at once. Set it if your fallback could overload another
   * service. Further calls fail with their original error.
   *
   * @defaultValue no limit, because many calls often fail at the same time
   */
  readonly maxConcurrent?: number;
}

/** What {@link Fallback.status} returns. */
export interface FallbackStatus {
  /** How many calls have used the fallback. */
  readonly used: number;
  readonly inFlight: number;
}

/** Returns a substitute result when a call fails, unless the caller aborted. Make it the outermost policy. */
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
    const { use, useWhenRefused = use, maxConcurrent } = options;
    checkOptionKeys('Fallback', options, 'use useWhenRefused applies maxConcurrent');
    this.#use = use;
    this.#useWhenRefused = useWhenRefused;
    this.#applies = options.applies ?? ((error) => !isCallersMistake(error));
    this.#maxConcurrent =
      maxConcurrent === undefined ? Infinity : checkNumber('maxConcurrent', maxConcurrent, { min: 1 });
  }

  /**
   * Runs a task. If the task fails, returns the result of the fallback instead.
   *
   * @throws the task's error if the fallback is not used for that error
   * @throws any error that the fallback throws, with the outcome `unknown` if the task may have had an effect
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    try {
      return await task(signal);
    } catch (error) {
      if (signal?.aborted === true || this.#inFlight >= this.#maxConcurrent || !ignoreRejection(this.#applies(error)))
        throw error;
      const cause = quorateCauseOf(error);
      const isRefused = isDefiniteRefusal(cause) && isOwnLimit(cause!);
      this.#inFlight++;
      try {
        // The cast is unchecked: a policy runs tasks of any type, so only the user knows that the types match.
        const returned = (isRefused ? this.#useWhenRefused : this.#use)(error, signal) as unknown as T | Promise<T>;
        const result = isPromise(returned) ? await returned : returned; // a synchronous result frees its slot at once
        this.#used++;
        return result;
      } catch (fallbackError) {
        // The fallback has seen the task's error, so an error that it creates describes both.
        throw hadNoEffect(error) || fallbackError === signal?.reason ? fallbackError : afterUserCode(fallbackError);
      } finally {
        this.#inFlight--;
      }
    }
  }

  /** Returns how often the fallback was used. */
  status(): FallbackStatus {
    return { used: this.#used, inFlight: this.#inFlight };
  }
}
