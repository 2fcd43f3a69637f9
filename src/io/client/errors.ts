import type { Clock } from '../../base/core/clock.js';
import type { ErrorCode } from '../../base/core/error-table.js';
import { isQuorateError, QuorateError, type QuorateErrorOptions } from '../../base/core/errors.js';
import type { Report } from '../../base/core/report.js';

/**
 * Creates the `unavailable` error: the engine cannot be reached, or cannot answer.
 *
 * @group Inner
 */
export function unavailableError(engine: string, why: string, options?: QuorateErrorOptions): QuorateError {
  return new QuorateError('unavailable', `${engine} is unavailable: ${why}`, { outcome: 'unknown', ...options });
}

/** The result of a request, or `null` when it is refused with this code. */
export function unlessRefused<Result>(code: ErrorCode, request: Promise<Result>): Promise<Result | null> {
  return request.catch((error: unknown) => {
    if (isQuorateError(error, code)) return null;
    throw error;
  });
}

/** How long an outage lasts before it is reported, in milliseconds: longer than an election. */
const QUIET_MS = 3000;
const REPORT_INTERVAL_MS = 60_000;

/** Throttles the error reports of a retry loop: ignores outages shorter than `quietMs`, then reports once a minute. */
export function throttleReports(clock: Clock, report: Report, quietMs = QUIET_MS): Report {
  let due = -Infinity;
  return (error) => {
    const now = clock.now();
    if (now > due + 2 * REPORT_INTERVAL_MS) due = now + quietMs; // the first error of a new outage
    if (now < due) return;
    due = now + REPORT_INTERVAL_MS;
    report(error);
  };
}

/** A write that the server has kept, but not replicated. A retry would find it there, and wrongly report success. */
export class UnconfirmedError extends QuorateError {
  constructor(message: string) {
    super('unavailable', message, { outcome: 'unknown' });
  }
}

/** Server errors that the client handles internally, and that have no error code of their own. */
type Refusal = 'compacted' | 'future-revision' | 'auth-disabled' | 'unknown-node';

/** Tags an error while the server's response is parsed, so that callers need not match the error message. */
export function tagRefusal(refusal: Refusal | undefined, error: QuorateError): QuorateError {
  return refusal === undefined ? error : Object.assign(error, { refusal });
}

/** Whether {@link tagRefusal} has tagged the error with `refusal`. */
export function isRefusal(error: unknown, refusal: Refusal): boolean {
  return (Object(error) as { readonly refusal?: Refusal }).refusal === refusal;
}
