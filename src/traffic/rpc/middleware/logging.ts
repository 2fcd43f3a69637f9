import type { Clock } from '../../../core/clock.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { isError, reasonOf } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import { recorder, rejectionReporter, whenEnded, type CommonMiddleware } from '../middleware.ts';

/** The log record of a call. All fields except `error` are plain data. */
export interface CallRecord {
  readonly service: string;
  readonly method: string;
  readonly durationMs: number;
  /** `ok`, or the code of the error that the caller got; `internal` for errors without one. */
  readonly code: string;
  /** The call's `traceparent` metadata, if it has any. */
  readonly traceparent?: string;
  /** The error with which the call was rejected. */
  readonly error?: unknown;
  /** The message of `error`, since JSON loggers omit it from an `Error`. */
  readonly message?: string;
  /** The stack of `error`, if the code is `internal`. */
  readonly stack?: string;
}

/** Options of {@link logging}. */
export interface LoggingOptions {
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Middleware that logs each call when it ends, on servers and clients. Records omit inputs, outputs and all metadata
 * except the trace, since these may hold secrets.
 *
 * On a server over HTTP, it does not see a connection that breaks in a response of up to 256 KiB, or in the buffered
 * end of a larger one. Unless you wrap it, it also records calls that were refused before the middleware, with unknown
 * methods as `unknown/unknown`. Without `logging`, the server warns once per method of `malformed`, `too-large` and
 * `overloaded` refusals.
 *
 * @param write - the function that gets each record, for instance `(record) => logger.info(record)`. If it returns
 * a promise that rejects, the process gets a warning.
 */
export function logging(write: (record: CallRecord) => void, options: LoggingOptions = {}): CommonMiddleware {
  const clock = checkOptionKeys('logging', options, 'clock').clock ?? systemClock;
  const reportRejection = rejectionReporter('logging');
  return recorder((next) => (input, call) => {
    const start = clock.now();
    return whenEnded(
      call,
      () => next(input, call),
      (code, error) => {
        const { service, method, metadata } = call;
        const { traceparent } = metadata;
        const stack = code === 'internal' && isError(error) ? error.stack : undefined;
        const returned: unknown = write({
          service,
          method,
          durationMs: clock.now() - start,
          code,
          ...(traceparent === undefined ? {} : { traceparent }),
          ...(error === undefined ? {} : { error, message: reasonOf(error) }),
          ...(stack === undefined ? {} : { stack }),
        });
        reportRejection(returned);
      },
      true,
    );
  });
}
