import { QuorateError } from '../errors.ts';
import { checkOptionKeys } from '../options.ts';
import { checkSignal } from '../waiting/index.ts';

/**
 * The function that a policy runs. Pass its `signal` argument on, for instance to `fetch`. The signal aborts when the
 * caller cancels the call or a timeout expires.
 */
export type Task<T> = (signal: AbortSignal | undefined) => T | Promise<T>;

/** Options of one call. Each policy uses those that it needs and passes on the rest. */
export interface CallOptions {
  /** A signal that cancels the call when it aborts. */
  readonly signal?: AbortSignal | undefined;
  /** The priority of the call, from 0 (the most important) to 7. @defaultValue 0 */
  readonly priority?: number | undefined;
  /** Identifies the caller, for limits per user, address or tenant. @defaultValue `''`: all calls share one limit */
  readonly key?: string | undefined;
}

/**
 * A policy lets each call through, delays it, or refuses it. Combine policies with `wrap`.
 *
 * A call that waits in a policy keeps the process alive.
 *
 * An HTTP status counts the same whether the task returns the `Response` or throws an error that has it. `Retry`,
 * `Failover` and `AdaptiveThrottle` count a failure for 408, 429, and 5xx other than 501 and 505. So does
 * `CircuitBreaker`, except for 429. `ConcurrencyLimiter` treats 503 and 504 as overload. `judge`, `isRetryable` and
 * `isDrop` get such a returned response as an error with `status` and `response`. If they throw, the call rejects with
 * their error.
 */
export interface Policy {
  /** The kind of policy, which `wrap` uses to check the order. Omit it in custom policies; they may go anywhere. */
  readonly kind?: PolicyKind;
  /**
   * Runs a task under this policy.
   *
   * @throws a `QuorateError` with outcome `failed` if the policy refuses the call
   * @throws the signal's reason if the signal aborts
   * @throws any error that the task throws
   */
  run<T>(task: Task<T>, options?: CallOptions): Promise<T>;
  /** Returns the policy's counters and current state. */
  status?(): object;
}

/** The kind of a policy, such as `retry` or `breaker`. `wrap` uses it to check the order of policies. */
export type PolicyKind =
  | 'fallback'
  | 'total-time-limit'
  | 'retry'
  | 'throttle'
  | 'breaker'
  | 'rate-limit'
  | 'attempt-time-limit'
  | 'concurrency-limit';

/** Options of calls that wait for their turn. */
export interface WaitOptions {
  /** The priority in the queue, from 0 (served first) to 7. @defaultValue 0 */
  readonly priority?: number | undefined;
  /** How long to wait, in milliseconds. @defaultValue the queue's timeout */
  readonly timeoutMs?: number | undefined;
  /** A signal that ends the wait when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** Marks options that `wrap` has already validated, so that the inner policies skip the check. */
export class CheckedOptions {}

/** Returns a call's signal, and checks the option names. @throws the signal's reason if it has already aborted */
export function signalOf(options: CallOptions | undefined): AbortSignal | undefined {
  if (options === undefined) return undefined;
  if (options.constructor !== CheckedOptions) checkOptionKeys('run', options, 'signal priority key');
  return checkSignal(options.signal);
}

/** Like {@link signalOf}, but also accepts `timeoutMs`, for a call that may wait in a queue. */
export function queuedSignalOf(options: CallOptions & WaitOptions): AbortSignal | undefined {
  return checkSignal(checkOptionKeys('run', options, 'signal priority key timeoutMs').signal);
}

/** Why a policy refused a call. */
export type RefusalCode = 'rate-limited' | 'circuit-open' | 'throttled' | 'switched-off' | 'limit-unavailable';

/**
 * A policy refused a call before it began, so the outcome is `failed`. `code` identifies the policy. Limits on
 * concurrency and queue length throw `OverloadedError` instead.
 */
export class RefusedError extends QuorateError {
  static override get name(): string {
    return 'RefusedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** How long to wait before trying again, in milliseconds; `undefined` if that is unknown. */
  readonly retryAfterMs: number | undefined;
  /** Whether `retryAfterMs` is only an upper bound. @internal */
  declare readonly mayEndSooner?: true;

  constructor(code: RefusalCode, message: string, retryAfterMs?: number) {
    const when = Number.isFinite(retryAfterMs) ? `; try again after ${Math.ceil(retryAfterMs!)} ms` : '';
    super(code, message + when);
    this.retryAfterMs = retryAfterMs;
  }
}
