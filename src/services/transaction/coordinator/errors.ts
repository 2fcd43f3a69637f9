/**
 * Classifies the errors of saga steps (whether to retry, and whether the step may have taken effect), and converts
 * errors to and from their stored form.
 */
import { withCallerStack } from '../../../core/caller-stack.ts';
import type { Clock } from '../../../core/clock.ts';
import { meaningOf } from '../../../core/error-meaning.ts';
import { isErrorClass, isQuorateError, QuorateError, type Outcome } from '../../../core/errors.ts';
import { isDefiniteRefusal } from '../../../core/outcome.ts';
import { causesOf, isError, reasonOf } from '../../../core/reason.ts';
import { failedStatusOf, retryAfterHeaderOf, throwIfRedirected } from '../../../core/response.ts';
import { parseRetryAfter } from '../../../core/system.ts';
import { FinalError } from '../../../core/waiting/retry-decision.ts';
import { fullReasonOf, isPermanent } from '../../../engines/sql/errors.ts';
import { storedValue, valueOf, type StoredValue } from '../stored-value.ts';
import type { SerializedStepError } from './error-codec.ts';
import type { Effect } from './step.ts';

/**
 * The transaction was aborted, and all its steps were compensated. Code `transaction-aborted`; `cause` is the error
 * that led to it, and `step` names the step that failed. Its `outcome` is `unknown` if a step without a
 * compensation has succeeded, or failed but may have taken effect, as after a timeout.
 */
export class TransactionAbortedError extends QuorateError {
  static override get name(): string {
    return 'TransactionAbortedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The step that failed; `null` if the transaction was aborted for another reason, such as its timeout. */
  readonly step: string | null;

  constructor(id: string, cause: unknown, step: string | null = null, outcome: Outcome = 'failed') {
    const where = step === null ? '' : `step ${step} failed: `;
    super('transaction-aborted', `transaction ${id} was aborted: ${where}${reasonOf(cause)}`, { cause, outcome });
    this.step = step;
  }
}

export function needsAttentionError(message: string, cause?: unknown): QuorateError {
  return new QuorateError('needs-attention', message, { outcome: 'unknown', ...(cause !== undefined && { cause }) });
}

/** The codes of errors that no longer occur once a rolling release has reached all members. */
const ROLLOUT_CODES: readonly string[] = [
  'unknown-function',
  'unknown-command',
  'command-unavailable',
  'version-differs',
];

/**
 * The codes of errors that no longer occur once capacity is available. An embedded engine sends them as a
 * `RequestError`.
 */
const CAPACITY_CODES: readonly string[] = ['queue-full', 'stream-full', 'too-many-sessions'];

/**
 * Returns whether an error of a step is final, so that the step is not retried. Final errors are: codes that the table
 * of errors marks as final, statements that a database would refuse again (such as for a CHECK), and refusals by a
 * service (such as `sold-out`). The last rule applies only where the table cannot tell whether an error is temporary
 * (its `duration` is `unsure`). Also checks the error's `cause`.
 */
export function isNonRetryable(error: unknown): boolean {
  if (isPermanent(error)) return true;
  const quorateError = causesOf(error).find((cause) => isQuorateError(cause));
  if (quorateError === undefined) return false;
  if (quorateError.code === 'database-unavailable') return isPermanent(quorateError.cause);
  const refusal =
    quorateError.code === 'not-supported' && isQuorateError(quorateError.cause) ? quorateError.cause : quorateError;
  if (ROLLOUT_CODES.includes(refusal.code) || CAPACITY_CODES.includes(refusal.code)) return false;
  const { kind, duration } = meaningOf(quorateError);
  if (duration !== 'unsure') return duration === 'final';
  return (
    isErrorClass(quorateError, 'RequestError') &&
    isDefiniteRefusal(quorateError) &&
    (kind === 'other' || kind === 'outdated')
  );
}

/** Marks the errors created for HTTP 4xx responses. */
const HTTP_REFUSAL = /* @__PURE__ */ Symbol.for('quorate.http-refusal');

/**
 * Infers from an attempt's error whether the attempt took effect: it did not (`none`), the service rejected it
 * (`refused`), it got no response (`unanswered`), or it failed with an unknown outcome (`possible`).
 *
 * @param isRefusal - whether the error is final, so that the step is not retried
 */
export function effectOfError(error: unknown, isRefusal: boolean): Effect {
  if (isQuorateError(error) && error.outcome === 'failed') return 'none';
  const { kind, outcome } = meaningOf(error);
  if (outcome === 'failed' || (isQuorateError(error) && HTTP_REFUSAL in error)) return 'refused';
  if (isRefusal && isDefiniteRefusal(causesOf(error).find((cause) => isQuorateError(cause)))) return 'refused';
  if (kind === 'no-answer' || kind === 'stopped' || isQuorateError(error, 'commit-unknown')) return 'unanswered';
  return isRefusal && !causesOf(error).some((cause) => isQuorateError(cause)) ? 'refused' : 'possible';
}

/** HTTP 4xx statuses after which the same request may succeed later. */
const TEMPORARY_STATUSES: readonly number[] = [401, 408, 425, 429];

/**
 * Throws if `result` is an `Error` or a failed HTTP response, because `fetch` does not reject for a status such as 409.
 *
 * @throws FinalError for a refusal
 * @throws QuorateError with code `not-received` for a retryable status
 */
export function checkResponse(result: unknown, clock: Clock): void {
  throwIfRedirected(result);
  if (isError(result)) throw result;
  const status = failedStatusOf(result);
  if (status === undefined) return;
  const message = `the service answered with status ${status}`;
  const isRefusal = status >= 400 && status < 500;
  const error =
    isRefusal && !TEMPORARY_STATUSES.includes(status)
      ? new FinalError(message, { outcome: 'unknown' })
      : new QuorateError('not-received', message, { outcome: 'unknown' });
  if (isRefusal) Object.defineProperty(error, HTTP_REFUSAL, { value: true });
  const retryAfterMs = parseRetryAfter(retryAfterHeaderOf(result), clock);
  throw retryAfterMs === undefined ? error : Object.assign(error, { retryAfterMs });
}

/** The key under which an error has the step that threw it. */
const STEP = /* @__PURE__ */ Symbol.for('quorate.step');

/** Records which step threw an error. The saga function may rethrow that error, or wrap it as a `cause`. */
export function setErrorStep(error: unknown, step: string): void {
  if (isError(error)) Reflect.defineProperty(error, STEP, { value: step, configurable: true });
}

/** An error as it is stored. The inherited `bigints` and `dates` list where `details` holds values of those types. */
export interface StoredError extends Omit<StoredValue, 'value'> {
  /** The step that threw the error. */
  readonly step?: string;
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
  readonly details?: unknown;
  /** The step's serialized error, which is rethrown on replay. Stored format: 0.1.0 did not store it. */
  readonly thrown?: SerializedStepError;
}

export function storedError(error: unknown): StoredError {
  const steps = causesOf(error).map((cause) => (cause as { readonly [STEP]?: string })[STEP]);
  const step = steps.find((found) => found !== undefined);
  const from = step === undefined ? {} : { step };
  if (!isQuorateError(error)) return { ...from, code: 'failed', message: fullReasonOf(error), outcome: 'unknown' };
  const { code, message, outcome } = error;
  const { details } = error as { readonly details?: unknown };
  try {
    const { value, ...paths } = storedValue(details);
    return { ...from, code, message, outcome, ...(value !== undefined && { details: value }), ...paths };
  } catch {
    return { ...from, code, message, outcome };
  }
}

/**
 * Rebuilds a stored error with its code, message, outcome and details. Its class is lost, unless it was a `FinalError`.
 */
export function restoredError({ step, code, message, outcome, details, ...paths }: StoredError): QuorateError {
  const error = code === 'final' ? new FinalError(message, { outcome }) : new QuorateError(code, message, { outcome });
  if (step !== undefined) setErrorStep(error, step);
  return details === undefined ? error : Object.assign(error, { details: valueOf({ ...paths, value: details }) });
}

/** Rethrows the error of a wait for a transaction. An abort gets the stack of the waiting caller. */
export function rethrowToCaller(error: unknown): never {
  throw error instanceof TransactionAbortedError ? withCallerStack(error) : error;
}
