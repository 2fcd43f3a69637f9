/**
 * The reasons of the signals that the library makes. Calls in flight reject with such a reason, so its outcome must be
 * `unknown`. A call that has not begun has no effect, and throws the original error instead. A check such as
 * `requireHeld` throws the reason itself, because programs compare the two.
 */
import { isQuorateError } from './errors.ts';
import { withUnknownOutcome } from './outcome.ts';
import { causesOf } from './reason.ts';

const ORIGINAL = /* @__PURE__ */ Symbol.for('quorate.interruption');

/** Returns the error for the calls that are in flight when a lock is lost, or a part closes. */
export function asInterruption(error: unknown): unknown {
  if (!isQuorateError(error) || error.outcome === 'unknown') return error;
  return Object.defineProperty(withUnknownOutcome(error, { staysRefusal: true }), ORIGINAL, { value: error });
}

/** Reverses {@link asInterruption}, for a call that is known to have had no effect. */
export function asRefusal(error: unknown): unknown {
  return (error as { readonly [ORIGINAL]?: unknown } | null | undefined)?.[ORIGINAL] ?? error;
}

/** The error that a check throws: the reason of the signal if it is the same error, with either outcome. */
export function asReasonOf(signal: AbortSignal, error: unknown): unknown {
  return asRefusal(signal.reason) === asRefusal(error) ? signal.reason : error;
}

/** Like `signal.throwIfAborted`, for a call that has not begun. */
export function throwIfInterrupted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw asRefusal(signal.reason);
}

/** Whether an error or one of its causes is the reason of the signal, with either outcome. */
export function isCausedByAbort(error: unknown, signal: AbortSignal): boolean {
  return signal.aborted && [error, ...causesOf(error)].map(asRefusal).includes(asRefusal(signal.reason));
}
