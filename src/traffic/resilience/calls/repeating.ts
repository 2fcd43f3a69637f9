import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { causesOf } from '../../../base/core/reason.js';
import { checkClock, systemRandom } from '../../../base/core/system.js';
import { checkSignal, pause } from '../../../base/waiting/index.js';
import { isSameEverywhere, isValidNo } from '../verdict.js';

/** What decides whether a request may be sent again. */
export interface RepeatRules {
  /**
   * Whether it does no harm to send the request twice.
   *
   * @defaultValue false: it is sent again only when nothing has happened, by the outcome `failed` of a `QuorateError` or by
   * `wasNotDone`
   */
  readonly idempotent?: boolean;
  /**
   * Returns true for further errors after which nothing has happened, such as a refused connection. They are repeated even if they
   * have a handler's own code or a status such as 409.
   *
   * @defaultValue none
   */
  readonly wasNotDone?: (error: unknown) => boolean;
}

/** Whether a request that failed so may be sent again. */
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

/** What {@link backOff} needs besides the time. */
export interface BackOffOptions {
  /** Ends the wait when it aborts. */
  readonly signal?: AbortSignal | undefined;
  /** Uniform in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Waits for a random part of a time, so that those that failed together do not come back together.
 *
 * @param leastMs - waits for this at least
 * @throws the reason of the signal
 * @deprecated use `Retry`, whose pauses double and are never close to 0
 */
export async function backOff(ms: number, options: BackOffOptions, leastMs = 0): Promise<void> {
  const { signal, random = systemRandom } = options;
  checkSignal(signal);
  if (ms !== 0 || leastMs !== 0) await pause(checkClock(options.clock), leastMs + ms * random(), signal);
}
