import { QuorateError } from '../../base/core/errors.js';
import { checkOptionKeys } from '../../base/core/options.js';
import { checkSignal } from '../../base/waiting/index.js';

/** The work that a policy guards. Pass its signal on, for instance to `fetch`: it aborts when the caller gives up or the time is up. */
export type Task<T> = (signal: AbortSignal | undefined) => T | Promise<T>;

/** Options of one call. Each policy uses those that it needs and passes on the rest. */
export interface CallOptions {
  /** Cancels the call when it aborts. */
  readonly signal?: AbortSignal | undefined;
  /** From 0, the most important, to 7. @defaultValue 0 */
  readonly priority?: number | undefined;
  /** Identifies the caller, for limits per user, address or tenant. @defaultValue `''`: all calls share one limit */
  readonly key?: string | undefined;
}

/** A policy lets each call through, delays it, or refuses it. Combine policies with `wrap`. */
export interface Policy {
  /** The kind of policy, which `wrap` uses to check the order. Omit it in your own policies; they may go anywhere. */
  readonly kind?: PolicyKind;
  /**
   * Runs a task.
   *
   * @throws what the task throws; a `QuorateError` with outcome `failed` when the policy refuses the call; the reason of the signal
   */
  run<T>(task: Task<T>, options?: CallOptions): Promise<T>;
  /** Returns the policy's counters and current state. */
  status?(): object;
}

/** What a policy does. */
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
  /** From 0, which is served first, to 7. @defaultValue 0 */
  readonly priority?: number | undefined;
  /** How long to wait, in milliseconds. @defaultValue the queue's timeout */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** The options that `wrap` has checked, and gives to its parts. */
export class CheckedOptions {}

/** The signal of a call of a policy that may begin. Warns of unknown options. @throws the reason of the signal */
export function signalOf(options: CallOptions | undefined): AbortSignal | undefined {
  if (options === undefined) return undefined;
  if (options.constructor !== CheckedOptions) checkOptionKeys('run', options, 'signal priority key');
  return checkSignal(options.signal);
}

/** The same for a call that may wait in a queue. */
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

  /** How long to wait before trying again, in milliseconds; `undefined` if that is unknown. */
  readonly retryAfterMs: number | undefined;

  constructor(code: RefusalCode, message: string, retryAfterMs?: number) {
    const when = retryAfterMs === undefined ? '' : `; try again after ${Math.ceil(retryAfterMs)} ms`;
    super(code, message + when);
    this.retryAfterMs = retryAfterMs;
  }
}
