import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { causesOf } from '../../../base/core/reason.js';
import { checkClock, systemRandom } from '../../../base/core/system.js';
import { checkSignal, pause } from '../../../base/waiting/index.js';
import { isSameEverywhere, isValidNo } from '../verdict.js';

/** What decides whether a request may be sent again. */
export interface RepeatRules {
  /**
   * Whether the request is safe to send twice.
   *
   * @defaultValue false: it is retried only if it had no effect, as shown by a `QuorateError` with outcome `failed` or
   * by `wasNotDone`
   */
  readonly idempotent?: boolean;
  /**
   * Returns true for additional errors that mean the request had no effect, such as a refused connection. These errors
   * are retried even if they have an application's own code or a status such as 409.
   *
   * @defaultValue none
   */
  readonly wasNotDone?: (error: unknown) => boolean;
}

/** Whether a request that failed with this error may be sent again. */
export function isSafeToRepeat(error: unknown, { idempotent = false, wasNotDone }: RepeatRules): boolean {
  if (isSameEverywhere(error)) return false;
  // A refused connection alone is not enough: the task may have sent other requests before.
  const own = causesOf(error).find((cause) => isQuorateError(cause));
  return idempotent || own?.outcome === 'failed' || wasNotDone?.(error) === true;
}

/** Whether a healthy server said no, and the rules do not name that as a reason to try again. */
export function isLastWord(error: unknown, { wasNotDone }: RepeatRules): boolean {
  return isValidNo(error) && wasNotDone?.(error) !== true;
}

/** Options of {@link backOff}. */
export interface BackOffOptions {
  /** Ends the wait when it aborts. */
  readonly signal?: AbortSignal | undefined;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Waits for a random fraction of the given time, so that clients that failed together do not retry together.
 *
 * @param leastMs - the minimum wait
 * @throws the reason of the signal
 * @deprecated use `Retry`, whose pauses double and are never close to 0
 */
export async function backOff(ms: number, options: BackOffOptions, leastMs = 0): Promise<void> {
  const { signal, random = systemRandom } = options;
  checkSignal(signal);
  if (ms !== 0 || leastMs !== 0) await pause(checkClock(options.clock), leastMs + ms * random(), signal);
}
