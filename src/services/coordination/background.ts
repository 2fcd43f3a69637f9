/**
 * Keeps each store's settings for error reporting and retries. The code that runs in the background on a store
 * (sessions, watches and locks) looks them up here, because they are not part of the public store interface.
 */
import { sharedWeakMap } from '../../base/core/copies.ts';
import { isTemporary } from '../../base/core/error-meaning.ts';
import { isQuorateError } from '../../base/core/errors.ts';
import { resolveOnError, reporter, type LogOptions, type Report, type ReportOptions } from '../../base/core/report.ts';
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

/**
 * The per-store settings that background work (sessions, watches and recipes such as locks) uses to retry and to report
 * errors.
 */
interface BackgroundSettings extends StoreOptions {
  /**
   * The error reporters, by log message. All users of the store share them, so that an outage that affects a thousand
   * locks does not print a thousand warnings.
   */
  readonly reporters: Map<string, Report<never>>;
  /**
   * Returns a signal that aborts when the client learns of a new route to the leader. A failed call can then be retried
   * at once, without waiting out its backoff.
   */
  retrySignal?: (() => AbortSignal) | undefined;
}

const settingsByStore = /* @__PURE__ */ sharedWeakMap<CoordinationStore, BackgroundSettings>('settingsByStore');

/** Remembers the options of a store for its sessions, watches and recipes. @throws InvalidOptionError */
export function setStoreOptions(store: CoordinationStore, { onError, log, random }: StoreOptions): void {
  settingsByStore.set(store, { onError, log, random, reporters: new Map() });
  createStoreReporter(store, {}, SESSION_FAILED); // creating a reporter validates the onError and log options
}

/** The log message for a session that cannot renew or is lost. */
export const SESSION_FAILED = 'a session of the store failed';

/** The log message for a watch that cannot reach its store. */
export const WATCH_FAILED = 'a watch of the store failed and is retried';

/** Returns the store's `random` option. */
export function randomOf(store: CoordinationStore): (() => number) | undefined {
  return settingsByStore.get(store)?.random;
}

/** Returns the store's `log` option. */
export function logOf(store: CoordinationStore): StoreOptions['log'] {
  return settingsByStore.get(store)?.log;
}

/**
 * Chooses where warnings are logged: to the `log` option passed here (for example a lock's) if it is set, otherwise to
 * the store's.
 */
export function logOptionsOf(store: CoordinationStore, { log }: LogOptions = {}): LogOptions {
  return log ? { log } : (settingsByStore.get(store) ?? {});
}

/**
 * Registers a function whose signal aborts when the route to the leader changes, so that the store's retries can skip
 * the rest of their backoff.
 */
export function setRouteSignal(store: CoordinationStore, routeSignal: (() => AbortSignal) | undefined): void {
  settingsByStore.get(store)!.retrySignal = routeSignal;
}

/** Returns the function that was passed to {@link setRouteSignal}. */
export function routeSignalOf(store: CoordinationStore): (() => AbortSignal) | undefined {
  return settingsByStore.get(store)?.retrySignal;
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
  const create = (target: ReportOptions): Report<Details> =>
    reporter<Details>({ onError: target.onError as never, log: target.log, clock: store.clock }, event, fieldsOf);
  if (resolveOnError({ onError }) || log !== undefined) return create({ onError, log });
  const settings: BackgroundSettings = settingsByStore.get(store) ?? { reporters: new Map<string, Report<never>>() };
  const { reporters } = settings;
  if (!reporters.has(event)) {
    settingsByStore.set(store, settings);
    reporters.set(event, create(settings));
  }
  return reporters.get(event) as Report<Details>;
}

/** Returns an error handler for best-effort requests. It skips outages, which sessions and watches already report. */
export function reportUnlessOutage(report: Report): (error: unknown) => undefined {
  return (error) => {
    const isClosed = isQuorateError(error, 'closed') || isQuorateError(error, 'session-lost');
    if (!isClosed && !isTemporary(error)) report(error);
  };
}
