import { meaningOf } from '../../base/core/error-meaning.js';
import { isQuorateError } from '../../base/core/errors.js';

/** What an error says of what was called: that it failed, or nothing. */
export type Verdict = 'failed' | 'ignored';

/** Whether each server would say the same, because the call is wrong: the kind `wrong-call` of `meaningOf`. */
export function isSameEverywhere(error: unknown): boolean {
  return meaningOf(error).kind === 'wrong-call';
}

/** Whether the error says nothing about the server: the call is wrong, or this process is at one of its limits. */
export function isOwnFault(error: unknown): boolean {
  return meaningOf(error).fault === 'caller';
}

/** Whether the caller gave up since the time was up, as `AbortSignal.timeout` does. */
export function isOutOfTime(signal: AbortSignal | undefined): boolean {
  const reason = signal?.reason as { readonly name?: unknown } | null | undefined;
  return isQuorateError(reason, 'timeout') || reason?.name === 'TimeoutError';
}

/**
 * What breakers and throttles learn from an error by default. They learn nothing if the caller gave up (unless its time
 * was up), if the caller is at fault, or if a healthy server answered no, as with `not-found` or `conflict`.
 */
export function verdictOf(error: unknown, signal: AbortSignal | undefined): Verdict {
  if (signal?.aborted === true) return isOutOfTime(signal) ? 'failed' : 'ignored';
  const { kind } = meaningOf(error);
  return kind === 'refused' || kind === 'outdated' || isOwnFault(error) ? 'ignored' : 'failed';
}
