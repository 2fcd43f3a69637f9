/**
 * The client layer that jobs and streams share. A `Link` wraps a storage engine with retries and timeouts, and closes
 * the workers and consumers that use it.
 */
import type { Clock } from '../../core/clock.ts';
import { isTemporary, meaningOf } from '../../core/error-meaning.ts';
import { ClosedError, isQuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { systemRandomId, systemRandom, systemClock } from '../../core/system.ts';
import {
  checkSignal,
  exponentialMs,
  retryTemporary,
  waitAtMost,
  withAnySignal,
  withTimeout,
  Lifetime,
} from '../../core/waiting/index.ts';
import { closeAfterDrain, CLOSE_MS } from '../../core/waiting/work.ts';
import { AdaptiveTimeout } from '../../engines/client/adaptive-timeout.ts';
import { UnconfirmedError, throttleReports } from '../../engines/client/errors.ts';
import { Outage } from '../../engines/client/outage.ts';

/** The part of an engine that a {@link Link} uses. `caps.wakes` is true if the engine sends change notifications. */
interface LinkedEngine {
  readonly name: string;
  readonly caps: { readonly wakes: boolean };
  close(): Promise<void>;
}

/** Options for calls to a job engine or a stream engine. */
export interface LinkOptions extends ReportOptions {
  /**
   * How long a call is retried while the engine does not answer, in milliseconds. The first attempt gets 10 s, and each
   * timeout doubles that, so raise it for large requests on a slow link.
   *
   * @defaultValue 30000
   */
  readonly timeoutMs?: number;
  /**
   * The polling interval while waiting for the engine, in milliseconds.
   *
   * @defaultValue 250, or 5000 if the engine sends notifications of changes
   */
  readonly pollMs?: number;
  /** The clock for backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** The source of randomness for retry jitter and ids. @defaultValue the platform's random number generator */
  readonly random?: () => number;
}

export const LINK_KEYS = 'timeoutMs pollMs clock random onError log';

/** The backoff between attempts to reach an engine. */
export const BACK_OFF = { backoffMs: 50, maxBackoffMs: 2000 };

/** The timeout of a first attempt. It doubles after each timeout, in case the network is slow. */
export const ATTEMPT_MS = 10_000;

/** The maximum timeout of a background request, regardless of `timeoutMs`. */
const MAX_ATTEMPT_MS = 320_000;

const OUTAGE_CODES = ['unavailable', 'database-unavailable', 'timeout'] as const;

/** A component that must be closed before the engine closes. */
export interface Part {
  close(): Promise<void>;
}

/**
 * A process's client of a job or stream engine. It provides the retries, timeouts, ids and shutdown that all users of
 * the engine share.
 */
export class Link<Engine extends LinkedEngine> {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly random: () => number;
  /** @internal */
  readonly reporter: Reporter;
  /** @internal */
  readonly outage = new Outage();
  readonly timeoutMs: number;
  readonly pollMs: number;
  /**
   * The shutdown deadline of the app that owns the link. Past the deadline, `close` keeps waiting for pending writes
   * only as long as the engine keeps responding.
   */
  flushDeadline = Infinity;
  readonly #ownerName: string;
  readonly #lifetime: Lifetime;
  readonly #parts = new Set<Part>();
  readonly #callsEnded = new AbortController();
  readonly #idPrefix: string;
  readonly #backgroundTimeout: AdaptiveTimeout;
  readonly #outageReports = new WeakMap<object, Report>();
  #idCount = 0;
  /** When the engine last answered. Tracked only while the link is closing. */
  #answeredAt = -Infinity;

  /**
   * @param owner - the name used in `ClosedError` messages
   * @throws InvalidOptionError
   */
  constructor(owner: string, engine: Engine, options: LinkOptions) {
    const { timeoutMs = 30_000, pollMs = engine.caps.wakes ? 5000 : 250, random } = options;
    this.#ownerName = owner;
    this.#lifetime = new Lifetime(owner);
    this.engine = engine;
    this.clock = options.clock ?? systemClock;
    this.random = random ?? systemRandom;
    this.reporter = new Reporter({ onError: options.onError, log: options.log, clock: this.clock });
    this.timeoutMs = checkNumber('timeoutMs', timeoutMs, { min: 1, max: Infinity, integer: false });
    this.pollMs = checkNumber('pollMs', pollMs, { min: 1, integer: false });
    this.#backgroundTimeout = new AdaptiveTimeout(this.clock, ATTEMPT_MS, Math.min(timeoutMs, MAX_ATTEMPT_MS));
    const randomDigits = (): string => Math.floor(this.random() * 2 ** 52).toString(36);
    this.#idPrefix = random === undefined ? systemRandomId().slice(0, 20) : randomDigits() + randomDigits();
  }

  /** Aborts when the engine is about to close. */
  get closed(): AbortSignal {
    return this.#callsEnded.signal;
  }

  /**
   * Creates the function that reports failed background calls of a component, such as a worker. An outage fails the calls of
   * all components, so it is written to each log only once a minute. `onError` gets every failure.
   *
   * @internal
   */
  engineFailures(event: string, reporter = this.reporter): Report {
    const { clock, engine } = this;
    const { onError, log } = reporter.options;
    const report = reporter.failures(event);
    if (onError) return report;
    const key = Object(log ?? this) as object;
    const reportOutage =
      this.#outageReports.get(key) ??
      throttleReports(clock, reporter.failures(`${this.#ownerName} cannot reach ${engine.name}; retrying`), 0);
    this.#outageReports.set(key, reportOutage);
    return (error) => (OUTAGE_CODES.some((code) => isQuorateError(error, code)) ? reportOutage : report)(error);
  }

  /** Returns an id that is unique across processes. */
  newId(): string {
    return `${this.#idPrefix}-${(this.#idCount++).toString(36)}`;
  }

  /** Whether `newId` of this link made an id. @internal */
  isOwnId(id: string): boolean {
    return id.startsWith(this.#idPrefix);
  }

  /**
   * Registers a part to be closed before the engine. Returns a function that unregisters the part.
   *
   * @throws ClosedError
   */
  adopt(part: Part): () => void {
    this.#lifetime.requireOpen();
    this.#parts.add(part);
    return () => void this.#parts.delete(part);
  }

  /** @internal */
  get isClosing(): boolean {
    return this.#lifetime.isClosed;
  }

  /** Makes one attempt of a background request, which does not keep the process alive. */
  attempt<Result>(
    signal: AbortSignal,
    request: (signal: AbortSignal) => Promise<Result>,
    timeoutMs?: number,
  ): Promise<Result> {
    if (timeoutMs === undefined) return this.#backgroundTimeout.measure((ms) => this.attempt(signal, request, ms));
    const { clock, engine } = this;
    const answer = withTimeout({ clock, signal, what: engine.name, timeoutMs, letsProcessExit: true }, request);
    if (this.isClosing) answer.then(() => (this.#answeredAt = clock.now())).catch(() => {});
    return this.outage.observe(answer, signal);
  }

  /**
   * Makes a call that the user awaits, and retries it while the engine is unavailable. Once an attempt may have had an
   * effect, no error has the outcome `failed`.
   *
   * @throws TimeoutError, ClosedError; the reason of the signal; what the engine throws
   */
  async call<Result>(
    callerSignal: AbortSignal | undefined,
    request: (signal: AbortSignal) => Promise<Result>,
    timeoutMs = this.timeoutMs,
  ): Promise<Result> {
    const { clock, random, engine } = this;
    checkSignal(callerSignal);
    if (this.closed.aborted) throw new ClosedError(this.#ownerName);
    let mayHaveHappened = false;
    let timeouts = 0;
    const mayRetry = (error: unknown): boolean => {
      mayHaveHappened ||= meaningOf(error).outcome === 'unknown';
      if (isQuorateError(error, 'timeout')) timeouts++;
      return isTemporary(error) && !(error instanceof UnconfirmedError);
    };
    try {
      return await withAnySignal([callerSignal, this.closed], (combinedSignal) =>
        withTimeout({ clock, signal: combinedSignal, what: engine.name, timeoutMs }, (signal) =>
          retryTemporary(
            { ...BACK_OFF, clock, random, signal },
            () => this.attempt(signal, request, exponentialMs(ATTEMPT_MS, timeouts)),
            mayRetry,
          ),
        ),
      );
    } catch (error) {
      if (isQuorateError(error, 'timeout') && callerSignal?.aborted !== true) this.outage.record(error);
      throw mayHaveHappened && error !== callerSignal?.reason ? withUnknownOutcome(error) : error;
    }
  }

  /** Closes the parts, waits for `flush`, ends all calls, and closes the engine. */
  close(flush: () => Promise<void>): Promise<void> {
    return this.#lifetime.close(() => closeAfterDrain(this.engine, () => this.#closeParts(flush)));
  }

  async #closeParts(flush: () => Promise<void>): Promise<void> {
    await Promise.all(Array.from(this.#parts, (part) => part.close()));
    await closeAfterDrain(this.engine, () => this.#closeEngine(flush)); // the last handlers may have caused more work
  }

  async #closeEngine(flush: () => Promise<void>): Promise<void> {
    const { clock } = this;
    const hardDeadline = clock.now() + this.timeoutMs;
    const deadline = Math.max(this.flushDeadline, clock.now() + CLOSE_MS);
    const remainingMs = (): number =>
      Math.min(hardDeadline, Math.max(deadline, this.#answeredAt + ATTEMPT_MS)) - clock.now();
    const flushed = flush().then(() => true);
    for (let timeoutMs = remainingMs(); timeoutMs > 0; timeoutMs = remainingMs())
      if (await waitAtMost({ clock, timeoutMs }, flushed)) break;
    this.#callsEnded.abort(new ClosedError(this.#ownerName, { outcome: 'unknown' }));
    await this.engine.close();
  }
}
