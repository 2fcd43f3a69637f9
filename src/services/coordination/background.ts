/** Decides where the code that runs in the background on a store (sessions, watches and locks) reports problems. */
import { isTemporary } from '../../core/error-meaning.ts';
import { isQuorateError } from '../../core/errors.ts';
import { type LogOptions, type Report, type ReportOptions, Reporter, type Warner } from '../../core/report.ts';
import { internalsOf } from './internals.ts';
import type { CoordinationStore } from './store.ts';

/**
 * Options of {@link createStore}, shared by all stores. They set where background failures are reported.
 *
 * - A lost session, lock, leadership, number or registration is reported at once, as `session-lost`.
 * - A failure of a driver's connection between calls is reported at once, and at most once a minute.
 */
export interface StoreOptions extends ReportOptions {
  /** Returns a uniform random number in [0, 1), for backoff jitter. @defaultValue `Math.random` */
  readonly random?: (() => number) | undefined;
}

/** The log message for a session that cannot renew or is lost. */
export const SESSION_FAILED = 'a session of the store failed';

/** The log message for a watch that cannot reach its store. */
export const WATCH_FAILED = 'a watch of the store failed and is retried';

/**
 * Chooses where warnings are logged: to the `log` option passed here (for example a lock's) if it is set, otherwise to
 * the store's.
 */
export function warnerFor(store: CoordinationStore, { log }: LogOptions = {}): Warner {
  return log ? new Reporter({ log }) : internalsOf(store).reporter;
}

/**
 * Returns a function that reports background errors with the log message `event`. It uses the given `onError` or `log`
 * option, and falls back to the store's options if neither is set.
 *
 * @throws InvalidOptionError
 */
export function createStoreReporter<Details extends readonly unknown[] = []>(
  store: CoordinationStore,
  { onError, log }: ReportOptions,
  event: string,
  fieldsOf?: (...details: Details) => Readonly<Record<string, unknown>>,
): Report<Details> {
  if (onError !== undefined || log !== undefined)
    return new Reporter<Details>({ onError: onError as never, log, clock: store.clock }).failures(event, fieldsOf);
  const { reports, reporter } = internalsOf(store);
  return reports.getOrInsertComputed(event, () => reporter.failures(event, fieldsOf)) as Report<Details>;
}

/** Returns an error handler for best-effort requests. It skips outages, which sessions and watches already report. */
export function reportUnlessOutage(report: Report): (error: unknown) => undefined {
  return (error) => {
    const isClosed = isQuorateError(error, 'closed') || isQuorateError(error, 'session-lost');
    if (!isClosed && !isTemporary(error)) report(error);
  };
}
