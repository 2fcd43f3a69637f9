import { CANCELLED_OUTCOME, MAX_TEXT_BYTES } from './engine.js';
import type { Ending } from './run.js';
import { encode } from '../engine-client/strings.js';
import { failureOf } from './values.js';

/** The result of an attempt. The error is wrapped because a handler may throw `undefined`. */
export interface AttemptResult {
  readonly ending: Ending;
  readonly error?: { readonly thrown: unknown };
}

export const REQUEUED: AttemptResult = { ending: { type: 'retry', delayMs: 0, isUncounted: true } };
export const CANCELLED: AttemptResult = { ending: { type: 'dead', outcome: CANCELLED_OUTCOME } };
export const CANCELLED_UNSTARTED: AttemptResult = { ending: { ...CANCELLED.ending, isUncounted: true } };

/** The work is done, so a result that cannot be stored must not make it run again. */
export function succeeded(result: unknown): AttemptResult {
  try {
    const outcome = result === undefined ? '{}' : encode('the result', { result }, MAX_TEXT_BYTES);
    return { ending: { type: 'done', outcome } };
  } catch (thrown) {
    return { ending: { type: 'done', outcome: failureOf(thrown) }, error: { thrown } };
  }
}
