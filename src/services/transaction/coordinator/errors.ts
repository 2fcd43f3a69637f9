import type { Clock } from '../../../base/core/clock.js';
import { meaningOf } from '../../../base/core/error-meaning.js';
import { hasBrand, isQuorateError, QuorateError, type Outcome } from '../../../base/core/errors.js';
import { causesOf, reasonOf } from '../../../base/core/reason.js';
import type { WarningOwner } from '../../../base/core/report.js';
import { isFailedResponse } from '../../../base/core/response.js';
import { parseRetryAfter } from '../../../base/core/system.js';
import { FinalError } from '../../../base/waiting/verdict.js';
import { fullReasonOf, isPermanent } from '../../../io/sql/errors.js';
import { warnIfRedirected } from '../messages/message.js';
import { storedValue, valueOf, type StoredValue } from '../stored-value.js';
import type { Effect } from './step.js';
import type { Thrown } from './thrown.js';

/**
 * The transaction was aborted, and all its steps were compensated. Code `transaction-aborted`; `cause` is the error
 * that led to it, and `step` names the step that failed.
 */
export class TransactionAbortedError extends QuorateError {
  static override get name(): string {
    return 'TransactionAbortedError';
  }

  /** The step that failed; `null` if the transaction was aborted for another reason, such as its timeout. */
  readonly step: string | null;

  constructor(id: string, cause: unknown, step: string | null = null) {
    const where = step === null ? '' : `step ${step} failed: `;
    super('transaction-aborted', `transaction ${id} was aborted: ${where}${reasonOf(cause)}`, { cause });
    this.step = step;
  }
}

export function needsAttention(message: string): QuorateError {
  return new QuorateError('needs-attention', message, { outcome: 'unknown' });
}

/** Refusals that pass when a rolling release has reached all members. */
const DURING_RELEASE: readonly string[] = [
  'unknown-function',
  'unknown-command',
  'command-unavailable',
  'version-differs',
];

/** Refusals that pass when there is capacity again. An embedded engine sends them as a `RequestError`. */
const WHILE_FULL: readonly string[] = ['queue-full', 'stream-full', 'too-many-sessions'];

/**
 * Returns whether an error of a step is final, so that the step is not retried. Final errors are: codes that the table
 * of errors marks as final, statements that a database would refuse again (such as for a CHECK), and refusals by a
 * service (such as `sold-out`). Also checks the error's `cause`.
 */
export function isFinal(error: unknown): boolean {
  if (isPermanent(error)) return true;
  const own = causesOf(error).find((cause) => isQuorateError(cause));
  if (own === undefined) return false;
  if (own.code === 'database-unavailable') return isPermanent(own.cause);
  const refusal = own.code === 'not-supported' && isQuorateError(own.cause) ? own.cause : own;
  if (DURING_RELEASE.includes(refusal.code) || WHILE_FULL.includes(refusal.code)) return false;
  const { kind, duration, outcome } = meaningOf(own);
  if (duration !== 'unsure') return duration === 'final';
  return hasBrand(own, 'RequestError') && outcome === 'failed' && (kind === 'other' || kind === 'outdated');
}

/** The errors for statuses of HTTP from 400 to 499. */
const refusals = new WeakSet<object>();

/**
 * What the error of an attempt says of its effect.
 *
 * @param isRefusal - whether the step is not repeated after this error
 */
export function effectOfError(error: unknown, isRefusal: boolean): Effect {
  if (isQuorateError(error) && error.outcome === 'failed') return 'none';
  const { kind, outcome } = meaningOf(error);
  if (outcome === 'failed' || refusals.has(error as object)) return 'refused';
  if (kind === 'no-answer' || kind === 'stopped' || isQuorateError(error, 'commit-unknown')) return 'unanswered';
  return isRefusal && !causesOf(error).some((cause) => isQuorateError(cause)) ? 'refused' : 'possible';
}

/** Statuses of HTTP below 500 after which the same request may succeed later. */
const TEMPORARY_STATUSES: readonly number[] = [401, 408, 425, 429];

/**
 * Takes what `fetch` resolves with for what it is: that does not reject for a status such as 409. Other results pass.
 *
 * @throws FinalError for a refusal
 * @throws QuorateError with code `not-received` for a status after which the request is repeated
 */
export function checkResponse(result: unknown, clock: Clock, owner?: WarningOwner): void {
  warnIfRedirected('a step of a transaction', result, owner);
  if (!isFailedResponse(result, 'transaction')) return;
  const { status, headers } = result;
  const message = `the service answered with status ${status}`;
  const isRefusal = status >= 400 && status < 500;
  const error =
    isRefusal && !TEMPORARY_STATUSES.includes(status)
      ? new FinalError(message, { outcome: 'unknown' })
      : new QuorateError('not-received', message, { outcome: 'unknown' });
  if (isRefusal) refusals.add(error);
  const retryAfterMs = parseRetryAfter(headers.get('retry-after') ?? '', clock);
  throw retryAfterMs === undefined ? error : Object.assign(error, { retryAfterMs });
}

/** The steps that errors came from. */
const origins = new WeakMap<object, string>();

/** Remembers which step an error came from: the function of a transaction may throw it, or another one with it as `cause`. */
export function noteStep(error: unknown, step: string): void {
  if (error instanceof Error) origins.set(error, step);
}

/** An error as it is stored. `bigints` refers to `details`. */
export interface StoredError extends Pick<StoredValue, 'bigints'> {
  /** The step that it came from. */
  readonly step?: string;
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
  readonly details?: unknown;
  /** The error of a step as a resumed function gets it. Older coordinators do not store it. */
  readonly thrown?: Thrown;
}

export function storedError(error: unknown): StoredError {
  const steps = causesOf(error).map((cause) => origins.get(cause));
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

/** The error as callers get it after a restart: with code, message, outcome and details, and without its class, unless that is `FinalError`. */
export function restoredError({ step, code, message, outcome, details, bigints = [] }: StoredError): QuorateError {
  const error = code === 'final' ? new FinalError(message, { outcome }) : new QuorateError(code, message, { outcome });
  if (step !== undefined) noteStep(error, step);
  return details === undefined ? error : Object.assign(error, { details: valueOf({ value: details, bigints }) });
}
