/**
 * How the TCP and WebSocket transports dial a peer. One attempt is patient: it may take as long as a slow link or a busy
 * peer needs, provided that it makes progress within `handshakeTimeoutMs`. While it is stalled, quick attempts run
 * beside it, one after another, in case it was lost in an outage that has ended since.
 */
import pRetry, { type Options } from 'p-retry';
import type { Cancel } from '../../core/clock.ts';
import { systemClock } from '../../core/system.ts';
import { backOffMs, holdProcess, onAbort, onDeadline, sleepInBackground } from '../../core/waiting/index.ts';
import type { Connection } from './connection.ts';
import type { CheckedStreamOptions } from './options.ts';

/**
 * How long a nearby peer may leave a TCP connect unanswered. TCP waits a second before it resends a SYN, so after an
 * outage a new attempt reaches the peer sooner.
 */
const NEARBY_MS = 250;

/**
 * A browser opens only one WebSocket to a server at a time (RFC 6455, section 4.1), so a lost patient attempt holds up
 * the quick attempts. If the last connection opened within {@link FAST_LINK_MS}, this many quick attempts go first.
 */
const QUICK_ATTEMPTS_FIRST = 5;
const FAST_LINK_MS = 1000;

/** The owner of a {@link Dialer}. */
export interface DialerOwner {
  readonly options: CheckedStreamOptions;
  /** Starts an attempt; returns `null` if the peer no longer needs one. */
  dial(isPatient: boolean): Connection | null;
  /** Called when an attempt has closed, and also when the patient attempt stalls. */
  failed(attempt: Connection): void;
  /** Called after `dial` has returned `null`. */
  stopped(): void;
}

/** A peer's attempts to connect: at most one patient attempt, and at most one quick attempt. */
export class Dialer {
  /** Only this attempt ever sends a hello: the peer would replace the first accepted connection with the second. */
  patient: Connection | null = null;
  /** Whether the peer has ever accepted a connection at its current address within {@link NEARBY_MS}. */
  isNearby = false;
  #quick: Connection | null = null;
  #quickAttemptsFirst = 0;
  #loop: AbortController | null = null;

  /** Dials until `owner` needs no more attempts. Does nothing if it is already dialing. */
  start(owner: DialerOwner): void {
    if (this.#loop !== null) return;
    const loop = (this.#loop = new AbortController());
    void keepDialing(() => this.#dial(owner, loop.signal), owner.options, loop.signal).then(() => {
      if (this.#loop !== loop) return;
      this.#loop = null;
      owner.stopped();
    });
  }

  /** Stops dialing, and ends all attempts. */
  stop(): void {
    this.#loop?.abort();
    this.#loop = null;
    this.keepOnly(null);
  }

  /** Makes `attempt` the patient attempt, and ends the other. */
  keepOnly(attempt: Connection | null): void {
    const attempts = [this.patient, this.#quick];
    this.patient = attempt;
    this.#quick = null;
    for (const other of attempts) if (other !== attempt) other?.destroy();
  }

  /** Forgets an attempt that has ended or opened. */
  remove(attempt: Connection): void {
    if (this.patient === attempt) this.patient = null;
    if (this.#quick === attempt) this.#quick = null;
  }

  /** Records that an attempt has become writable. */
  connected(attempt: Connection): void {
    const elapsedMs = performance.now() - attempt.startedAt;
    this.isNearby ||= elapsedMs < NEARBY_MS;
    this.#quickAttemptsFirst = attempt.stream.isExclusive && elapsedMs < FAST_LINK_MS ? QUICK_ATTEMPTS_FIRST : 0;
  }

  /** One call of `keepDialing`: starts an attempt, and waits until it stalls or its connection closes. */
  async #dial(owner: DialerOwner, signal: AbortSignal): Promise<'again' | 'stop'> {
    const { quickTimeoutMs, reconnectMaxMs } = owner.options;
    if (this.patient !== null) await this.#untilStalled(this.patient, quickTimeoutMs, signal);
    if (signal.aborted) return 'stop';
    const isPatient = this.patient === null && this.#quickAttemptsFirst-- <= 0;
    const attempt = owner.dial(isPatient);
    if (attempt === null) return 'stop';
    if (isPatient) this.patient = attempt;
    else this.#quick = attempt;
    void attempt.closed.then(() => signal.aborted || owner.failed(attempt));
    const stalledMs = await this.#untilStalled(attempt, quickTimeoutMs, signal);
    if (stalledMs !== null) {
      // A busy server drops some connects. The attempt that got into its backlog is the one worth waiting for.
      if (attempt.wasAnswered && !this.patient?.wasAnswered) this.keepOnly(attempt);
      if (attempt === this.patient) owner.failed(attempt);
      else attempt.timeOut(stalledMs);
      return 'again';
    }
    const longMs = Math.min(this.isNearby ? NEARBY_MS : quickTimeoutMs, reconnectMaxMs);
    if (performance.now() - attempt.startedAt >= longMs) return 'again';
    throw new Error('the attempt ended quickly');
  }

  /**
   * Resolves to the timeout when an attempt has heard nothing for that long, or to `null` when its stream closes or the
   * signal aborts.
   */
  #untilStalled(attempt: Connection, quickTimeoutMs: number, signal: AbortSignal): Promise<number | null> {
    return new Promise((resolve) => {
      let cancelTimer: Cancel | undefined;
      const finish = (stalledMs: number | null): void => {
        cancelTimer?.();
        unwatch();
        resolve(stalledMs);
      };
      const unwatch = onAbort(signal, () => finish(null));
      void attempt.closed.then(() => finish(null));
      const check = (): void => {
        if (attempt.hello !== null || attempt.ended) return;
        const timeoutMs =
          this.isNearby && attempt.stream.isUnanswered ? Math.min(NEARBY_MS, quickTimeoutMs) : quickTimeoutMs;
        const remainingMs = attempt.heardAt + timeoutMs - performance.now();
        if (remainingMs > 0) cancelTimer = onDeadline(systemClock, Math.ceil(remainingMs), check);
        else finish(timeoutMs);
      };
      check();
    });
  }
}

/**
 * Calls `attempt` repeatedly until it resolves to `'stop'` or the signal aborts. `'again'` means that the attempt or its
 * connection took long: redial at once and reset the backoff. A rejection means that it ended quickly: increase the
 * backoff.
 *
 * Keeps the process alive, as an open connection does. Never rejects.
 */
export async function keepDialing(
  attempt: () => Promise<'again' | 'stop'>,
  limits: Pick<CheckedStreamOptions, 'reconnectMinMs' | 'reconnectMaxMs'>,
  signal: AbortSignal,
): Promise<void> {
  const backOff = { backoffMs: limits.reconnectMinMs, maxBackoffMs: limits.reconnectMaxMs };
  const options: Options = {
    retries: Number.POSITIVE_INFINITY,
    factor: 1,
    minTimeout: 0, // back off in `onFailedAttempt`: p-retry's own backoff has no jitter at its cap
    onFailedAttempt: ({ attemptNumber }) => sleepInBackground(systemClock, backOffMs(backOff, attemptNumber), signal),
    signal,
  };
  const release = holdProcess(systemClock);
  try {
    while ((await pRetry(attempt, options)) === 'again');
  } catch {
    // The retries are unlimited, so `pRetry` rejects only when the signal aborts.
  } finally {
    release();
  }
}
