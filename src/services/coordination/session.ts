import type { Cancel, Clock } from '../../core/clock.ts';
import { isInstance, sharedSymbol } from '../../core/copies.ts';
import { ClosedError, isQuorateError } from '../../core/errors.ts';
import { asInterruption } from '../../core/interruption.ts';
import { checkNumber } from '../../core/options.ts';
import { reasonOf } from '../../core/reason.ts';
import type { Report, ReportOptions } from '../../core/report.ts';
import {
  backOffMs,
  onDeadline,
  waitAtMost,
  holdProcessUntil,
  withTimeout,
  Lifetime,
} from '../../core/waiting/index.ts';
import { markAsMaintenance } from '../../engines/client/engine-calls.ts';
import { throttleReports } from '../../engines/client/errors.ts';
import type { Outage } from '../../engines/client/outage.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { outsideTrace } from '../../host/requests/traced.ts';
import { reportUnlessOutage } from './background.ts';
import type { EngineSession } from './engine.ts';
import { SessionLostError } from './errors.ts';

/**
 * Options of `openSession`. `onError` or `log` receives repeated renewal failures and the loss of the session. If
 * neither is set, these failures are reported like the store's own errors.
 */
export interface SessionOptions extends CallOptions, ReportOptions {
  /**
   * How long the session lives after its last renewal, in milliseconds; 1000 to 86,400,000. A longer TTL survives
   * longer pauses of the owner. A shorter one frees its locks sooner.
   *
   * @defaultValue 15,000: longer than usual process pauses, and still an acceptable wait
   */
  readonly ttlMs?: number;
}

/**
 * Tells a store that its owner is alive. Keys written with the session are deleted when it ends. The session is renewed
 * automatically.
 */
export interface Session extends AsyncDisposable {
  /** The engine's id for the session. */
  readonly id: string;
  /**
   * The time, by the store's clock, until which the session is certainly alive. It counts from just before the last
   * renewal was sent. Rely only on this time: an owner that is cut off is not notified of the loss.
   */
  readonly validUntil: number;
  /**
   * A signal that aborts with a {@link SessionLostError} when the session is lost, or with a `ClosedError` when it is
   * closed. The outcome of that reason is `unknown`, since calls in flight reject with it.
   */
  readonly signal: AbortSignal;
  /**
   * Throws unless the session is still valid. It checks the clock, so after a pause of the process it can detect the
   * loss before `signal` aborts.
   *
   * @throws the reason of `signal`: SessionLostError if the session was lost; ClosedError if it was closed
   */
  requireValid(): void;
  /** Ends the session, and deletes its keys. Closing twice is harmless. */
  close(): Promise<void>;
}

/** Options of {@link RenewingSession}. */
interface RenewingSessionOptions {
  /** Records whether the store answers the renewals. */
  readonly storeOutage?: Outage;
  readonly session: EngineSession;
  readonly clock: Clock;
  /** When the request to open the session was sent, by `clock`. */
  readonly openedAt: number;
  readonly report: Report;
  readonly random: (() => number) | undefined;
}

/** Validates the `ttlMs` option, and returns it or its default. @throws InvalidOptionError */
export function checkTtl(options: SessionOptions, minMs = 1000): number {
  const { ttlMs = 15_000 } = options;
  return checkNumber('ttlMs', ttlMs, { min: minMs, max: 86_400_000, integer: false });
}

/** The assumed maximum difference in clock rate between two machines: far more than real hardware drifts. */
const CLOCK_DRIFT = 0.01;

/** The number of renewals per TTL, if none fails. */
const RENEWALS_PER_TTL = 3;

/** How long closing a session waits for the engine, in milliseconds. */
const END_TIMEOUT_MS = 5000;

/** Marks a session as lost, after another request's response has shown that the engine ended it. */
export function loseSession(session: Session): void {
  if (isInstance(session, RenewingSession)) session.lose(ENDED_BY_ENGINE);
}

/** The reason given when the engine reports that a session has ended. */
const ENDED_BY_ENGINE = 'the engine has ended it';

/**
 * If opening a session takes at least this fraction of its TTL (as it can during an election), it is renewed before
 * being returned. Otherwise it would expire before its first renewal is answered.
 */
export const SLOW_OPEN_FRACTION = 0.9;

/**
 * Renews a session before it is returned to the caller. Resolves with the time from which its TTL counts, or `null` on
 * failure, in which case the session will be lost.
 */
export async function renewEarly(session: EngineSession, clock: Clock): Promise<number | null> {
  const sentAt = clock.now();
  const timeoutOptions = { clock, timeoutMs: session.ttlMs / RENEWALS_PER_TTL, what: 'a renewal of the session' };
  const isAlive = await withTimeout(timeoutOptions, (signal) => session.renew(markAsMaintenance(signal))).catch(
    () => false,
  );
  return isAlive ? (session.countedAt?.() ?? sentAt) : null;
}

/** A session that renews itself in the background. */
export class RenewingSession implements Session {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('RenewingSession');
  }

  readonly id: string;
  readonly #session: EngineSession;
  readonly #clock: Clock;
  readonly #ended = new AbortController();
  readonly #report: Report;
  readonly #random: (() => number) | undefined;
  /** The latest error since the last successful renewal, and its throttled reporter. */
  #outage: { readonly error: unknown; readonly report: Report } | null = null;
  readonly #storeOutage: Outage | undefined;
  #validUntil = 0;
  #cancelRenewal: Cancel;
  #cancelExpiry: Cancel = () => {};
  /** Closed once the engine has been asked to end the session. */
  readonly #lifetime = new Lifetime('the session');

  constructor({ session, clock, openedAt, report, random, storeOutage }: RenewingSessionOptions) {
    this.#storeOutage = storeOutage;
    this.#report = report;
    this.#random = random;
    this.id = session.id;
    this.#session = session;
    this.#clock = clock;
    this.#extend(openedAt);
    // If opening used up much of the TTL, as it can during an election, renew immediately.
    const dueInMs = openedAt + session.ttlMs / RENEWALS_PER_TTL - clock.now();
    this.#cancelRenewal = clock.after(Math.max(dueInMs, 0), () => void outsideTrace(() => this.#renew()));
  }

  get validUntil(): number {
    return this.#validUntil;
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  requireValid(): void {
    const { signal } = this.#ended;
    if (!signal.aborted && this.#clock.now() >= this.#validUntil) this.#expire();
    signal.throwIfAborted();
  }

  /**
   * Extends the session's validity to one TTL after the request was sent, less a margin for clock drift. The server
   * counts from when it received the request, so the session always expires here first.
   */
  #extend(sentAt: number): void {
    const clock = this.#clock;
    const { ttlMs } = this.#session;
    this.#validUntil = sentAt + ttlMs * (1 - CLOCK_DRIFT);
    this.#cancelExpiry();
    this.#cancelExpiry = onDeadline(clock, this.#validUntil - clock.now(), () => this.#expire());
  }

  /**
   * Sends a renewal and schedules the next. The session expires one TTL after the last confirmed renewal: the engine's
   * `countedAt()` if available, otherwise this request's send time. Retries are safe, because each renewal only resets
   * the TTL.
   */
  async #renew(): Promise<void> {
    const clock = this.#clock;
    const intervalMs = this.#session.ttlMs / RENEWALS_PER_TTL;
    const sentAt = clock.now();
    let delayMs = backOffMs({ backoffMs: intervalMs / 10, maxBackoffMs: Infinity }, 1, this.#random);
    const timeoutOptions = { clock, timeoutMs: intervalMs, what: 'a renewal of the session', letsProcessExit: true };
    try {
      const renewal = withTimeout(timeoutOptions, (signal) => this.#session.renew(markAsMaintenance(signal)));
      void this.#storeOutage?.observe(renewal, this.#ended.signal);
      const isAlive = await renewal;
      if (this.#ended.signal.aborted) return;
      if (!isAlive) return this.lose(ENDED_BY_ENGINE);
      const countedAt = this.#session.countedAt?.() ?? sentAt;
      this.#extend(countedAt);
      this.#outage = null;
      const remainingMs = countedAt + this.#session.ttlMs - sentAt;
      delayMs = Math.max(sentAt + remainingMs / RENEWALS_PER_TTL - clock.now(), delayMs);
    } catch (error) {
      if (this.#ended.signal.aborted) return;
      if (isQuorateError(error, 'session-lost')) return this.lose(ENDED_BY_ENGINE);
      // The session stays valid until its TTL runs out, so retry soon.
      this.#outage = { error, report: this.#outage?.report ?? throttleReports(clock, this.#report) };
      this.#outage.report(error);
    }
    if (this.#ended.signal.aborted) return;
    this.#cancelRenewal = clock.after(delayMs, () => void outsideTrace(() => this.#renew()));
  }

  #expire(): void {
    const cause = this.#outage?.error;
    const detail = cause === undefined ? ', or this process was paused' : ` (${reasonOf(cause)})`;
    this.lose(`no renewal was answered in time${detail}`, cause);
    void this.#end(); // its leftover keys would block other processes
  }

  lose(why: string, cause?: unknown): void {
    if (this.#ended.signal.aborted) return;
    this.#stop(new SessionLostError(why, { cause }));
    this.#report(this.#ended.signal.reason);
  }

  #stop(reason: unknown): void {
    this.#cancelRenewal();
    this.#cancelExpiry();
    this.#validUntil = Math.min(this.#validUntil, this.#clock.now());
    this.#ended.abort(asInterruption(reason));
  }

  /** Ends the session, with a bounded wait: an unresponsive engine will expire it anyway. */
  #end(): Promise<void> {
    const timeoutOptions = { clock: this.#clock, timeoutMs: END_TIMEOUT_MS, letsProcessExit: true };
    return this.#lifetime.close(() =>
      waitAtMost(timeoutOptions, this.#session.end().catch(reportUnlessOutage(this.#report))),
    );
  }

  async close(): Promise<void> {
    const isLost = this.#ended.signal.aborted;
    this.#stop(new ClosedError('the session'));
    if (!isLost || this.#lifetime.isClosed) await holdProcessUntil(this.#clock, this.#end());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
