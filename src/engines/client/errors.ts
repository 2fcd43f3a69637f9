/** Errors shared by the clients of all engines (storage backends, such as Redis or etcd). */
import type { Clock } from '../../core/clock.ts';
import type { ErrorCode } from '../../core/error-table.ts';
import { isQuorateError, QuorateError, type QuorateErrorOptions } from '../../core/errors.ts';
import type { Report } from '../../core/report.ts';

/**
 * Creates the `unavailable` error: the engine cannot be reached, or cannot answer.
 *
 * @group Inner
 */
export function unavailableError(engine: string, reason: string, options?: QuorateErrorOptions): QuorateError {
  return new QuorateError('unavailable', `${engine} is unavailable: ${reason}`, { outcome: 'unknown', ...options });
}

/** Returns the result of a request, or `null` if the request fails with the given error code. */
export function nullOnError<Result>(code: ErrorCode, request: Promise<Result>): Promise<Result | null> {
  return request.catch((error: unknown) => {
    if (isQuorateError(error, code)) return null;
    throw error;
  });
}

/**
 * How long an outage lasts before it is reported, in milliseconds. This is longer than a leader election, so a routine
 * failover is not reported.
 */
const QUIET_MS = 3000;
const REPORT_INTERVAL_MS = 60_000;

/** Throttles the error reports of a retry loop: ignores outages shorter than `quietMs`, then reports once a minute. */
export function throttleReports(clock: Clock, report: Report, quietMs = QUIET_MS): Report {
  let nextReportAt = -Infinity;
  return (error) => {
    const now = clock.now();
    if (now > nextReportAt + 2 * REPORT_INTERVAL_MS) nextReportAt = now + quietMs; // the first error of a new outage
    if (now < nextReportAt) return;
    nextReportAt = now + REPORT_INTERVAL_MS;
    report(error);
  };
}

/**
 * The error for a write that the server has stored but not replicated. The write must not be retried: the retry would
 * find the stored value and report success, although a failover could still lose it.
 */
export class UnconfirmedError extends QuorateError {
  static override get name(): string {
    return 'UnconfirmedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(message: string) {
    super('unavailable', message, { outcome: 'unknown' });
  }
}

/** Server errors that the client handles internally, and that have no error code of their own. */
type ServerErrorTag = 'compacted' | 'future-revision' | 'auth-disabled' | 'unknown-node';

/** Tags an error while the server's response is parsed, so that callers need not match the error message. */
export function tagServerError(refusal: ServerErrorTag | undefined, error: QuorateError): QuorateError {
  return refusal === undefined ? error : Object.assign(error, { refusal });
}

/** Whether {@link tagServerError} has given the error this tag. The tag is stored in the error's `refusal` field. */
export function hasServerErrorTag(error: unknown, refusal: ServerErrorTag): boolean {
  return (Object(error) as { readonly refusal?: ServerErrorTag }).refusal === refusal;
}
