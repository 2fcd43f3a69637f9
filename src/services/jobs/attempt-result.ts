import { CANCELLED_OUTCOME, MAX_TEXT_BYTES } from './engine.ts';
import type { NextState } from './run.ts';
import { encode } from '../engine-client/strings.ts';
import { serializeFailure } from './values.ts';

/** The result of an attempt. The error is wrapped because a handler may throw `undefined`. */
export interface AttemptResult {
  /** The job's next state. If its `isUncounted` is set, the attempt does not count towards `maxAttempts`. */
  readonly nextState: NextState;
  readonly error?: { readonly thrown: unknown };
}

/** Returns the job to its queue, without using up an attempt. */
export const REQUEUED: AttemptResult = { nextState: { type: 'retry', delayMs: 0, isUncounted: true } };
/** Returns a prefetched job to its former position in the queue. */
export const RETURNED: AttemptResult = {
  nextState: { type: 'retry', delayMs: 0, isUncounted: true, keepsRunAt: true },
};
export const CANCELLED: AttemptResult = { nextState: { type: 'dead', outcome: CANCELLED_OUTCOME } };
/** The job was cancelled before its handler started, so the attempt does not count. */
export const CANCELLED_UNSTARTED: AttemptResult = { nextState: { ...CANCELLED.nextState, isUncounted: true } };

/**
 * Serializes a job's result. An instance loses its methods, which the type of `Queue.work` rules out for a declared
 * result.
 *
 * @throws QuorateError with code `not-encodable` or `too-large`
 */
export function outcomeOfResult(result: unknown): string {
  return result === undefined ? '{}' : encode('the result', { result }, MAX_TEXT_BYTES);
}

/**
 * Builds the result of a successful attempt. If the return value cannot be stored, the job is still marked as done, so
 * that it does not run again.
 */
export function successResult(result: unknown): AttemptResult {
  try {
    return { nextState: { type: 'done', outcome: outcomeOfResult(result) } };
  } catch (thrown) {
    return { nextState: { type: 'done', outcome: serializeFailure(thrown) }, error: { thrown } };
  }
}
