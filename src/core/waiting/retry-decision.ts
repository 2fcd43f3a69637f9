/**
 * Decides whether and when a failed handler is retried, and defines the errors with which a handler controls that
 * decision.
 */
import { InvalidOptionError, isQuorateError, QuorateError, type QuorateErrorOptions, isErrorClass } from '../errors.ts';
import { checkNumber } from '../options.ts';
import { causesOf, retryAfterOf } from '../reason.ts';
import { backOffMs, type BackOff } from './back-off.ts';
import { isProcessStopping } from './work.ts';

/**
 * Throw this from a handler or a step that cannot succeed, so that it is not retried. A job, a record or a RabbitMQ
 * message becomes a dead letter. Tasks, notices, outboxes and projections retry it like any error.
 * A step's transaction aborts; the step counts as having had no effect and is not undone,
 * unless `outcome` is `unknown`. Code `final`.
 */
export class FinalError extends QuorateError {
  static override get name(): string {
    return 'FinalError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(message: string, options: QuorateErrorOptions = {}) {
    super('final', message, options);
  }
}

/** The longest retry delay: a hundred years, which every storage backend can add to a timestamp without overflow. */
const MAX_DELAY_MS = 3_153_600_000_000;

/** A delay of at least this length, over 31 years, is most likely a Unix timestamp that was passed by mistake. */
export const LIKELY_TIMESTAMP_MS = 1e12;

/** The backoff after an attempt that a process shutdown interrupted. */
const SHUTDOWN_BACKOFF_MS = 1000;

/**
 * Throw this from the handler of a job to run the job again after `delayMs` milliseconds, for example after an HTTP 429
 * response. The attempt is not counted and not reported, and the job keeps its position among the jobs of its key. A
 * stream's consumer does the same with a record, unless you set its `maxAttempts`. For other handlers it is an ordinary
 * failure with `retryAfterMs`. Code `rate-limited`.
 */
export class RetryLaterError extends QuorateError {
  static override get name(): string {
    return 'RetryLaterError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The delay, in milliseconds. */
  readonly retryAfterMs: number;

  /** @throws InvalidOptionError */
  constructor(options: { readonly delayMs: number }) {
    const { delayMs } = options;
    super('rate-limited', `the handler asked to run again in ${delayMs} ms`);
    this.retryAfterMs = checkNumber('delayMs', delayMs, { min: 0, max: MAX_DELAY_MS, integer: false });
    if (delayMs >= LIKELY_TIMESTAMP_MS)
      throw new InvalidOptionError('delayMs', delayMs, 'a duration; subtract the current time from a Unix time');
  }
}

/** The retry policy for a handler. */
export interface RetryRules extends BackOff {
  /** The number of attempts after which to give up. @defaultValue `Infinity` */
  readonly maxAttempts?: number;
  /** Whether a {@link FinalError} is retried like any error. @defaultValue false */
  readonly retriesFinal?: boolean;
  /** Fixed delays that replace the exponential backoff. The last delay repeats. */
  readonly pausesMs?: readonly number[] | undefined;
}

/** Whether and when to retry a failed attempt. */
export interface RetryDecision {
  /**
   * Whether the work has failed permanently: the error is final, or no attempts are left. Components that must never
   * skip an item ignore this, and keep retrying.
   */
  readonly isDead: boolean;
  /** The backoff before the next attempt, in whole milliseconds. */
  readonly backoffMs: number;
  /**
   * If set, the work should be postponed by this delay without counting the attempt, as for a {@link RetryLaterError}.
   * Not all components support this.
   */
  readonly postponeMs: number | undefined;
}

/**
 * Decides whether and when to retry, from a handler's error and its causes. Never throws.
 *
 * @param attempt - the number of the failed attempt, from 1
 */
export function decideRetry(thrown: unknown, attempt: number, rules: RetryRules, random?: () => number): RetryDecision {
  const { maxAttempts = Infinity, retriesFinal = false, pausesMs } = rules;
  const { isFinal, retryAfterMs = 0, requestedDelayMs, wasInterruptedByShutdown = false } = retryHintsOf(thrown);
  const plannedMs = pausesMs?.[Math.min(attempt, pausesMs.length) - 1] ?? backOffMs(rules, attempt, random);
  if (wasInterruptedByShutdown && !isFinal)
    return { isDead: false, backoffMs: SHUTDOWN_BACKOFF_MS, postponeMs: SHUTDOWN_BACKOFF_MS };
  const requestedMs = retryAfterMs < LIKELY_TIMESTAMP_MS ? retryAfterMs : 0; // some services send a Unix time as Retry-After
  return {
    isDead: (isFinal && !retriesFinal) || attempt >= maxAttempts,
    backoffMs: Math.min(Math.ceil(Math.max(plannedMs, requestedMs)), MAX_DELAY_MS),
    // At least 1 ms, or a job that is always postponed could keep its worker in a busy loop.
    postponeMs: isFinal || requestedDelayMs === undefined ? undefined : Math.max(1, Math.ceil(requestedDelayMs)),
  };
}

/** The retry hints in an error and its causes. */
interface RetryHints {
  readonly isFinal: boolean;
  readonly retryAfterMs?: number | undefined;
  /** The delay that a {@link RetryLaterError} requested. */
  readonly requestedDelayMs?: number | undefined;
  /** Whether the handler failed only because it called a component that was closed during shutdown. */
  readonly wasInterruptedByShutdown?: boolean;
}

function retryHintsOf(thrown: unknown): RetryHints {
  try {
    const causes = causesOf(thrown);
    return {
      isFinal: causes.some((cause) => isQuorateError(cause, 'final')),
      retryAfterMs: retryAfterOf(thrown),
      requestedDelayMs: retryAfterOf(causes.find((cause) => isErrorClass(cause, 'RetryLaterError'))),
      wasInterruptedByShutdown: isProcessStopping() && causes.some((cause) => isQuorateError(cause, 'closed')),
    };
  } catch {
    return { isFinal: false }; // a getter on the error threw
  }
}
