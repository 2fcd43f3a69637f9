import { observeLease, type Lease, type RequestResult } from '../../balancer/balancer.ts';
import type { Member } from '../../balancer/members.ts';
import type { Clock } from '../../core/clock.ts';

/**
 * The minimum time without a successful request that counts as a stall. A shorter gap may be a garbage collection
 * pause.
 */
const MIN_STALL_MS = 1000;
/** A server has stalled if no request succeeds for this many times the duration of its last successful request. */
const STALL_FACTOR = 3;

/** How many durations are kept for each server. */
const WINDOW = 16;
/** How many of them must be long for a server to count as slow, so that a few long polls or downloads do not. */
const SLOW_SAMPLES = 5;
/** How many times as long a slow server's requests take. Weights are often chosen for smaller differences. */
const SLOW_FACTOR = 10;
/** Smaller differences in duration are noise. */
const SLOW_MARGIN_MS = 50;
/**
 * A slow server gets a fresh start if it has had no request for this many times their duration. Otherwise a server that
 * has recovered, but looks busy because of a long stream, could never show it.
 */
const EXPIRY_FACTOR = 10;

/**
 * The result of a response that is neither the server's failure nor the requested content, such as a 404 or a redirect.
 * Other balancers see an ordinary success.
 */
export const REFUSAL: RequestResult = { failed: false, aborted: false };

/** Whether a status that is not a failure counts as a {@link REFUSAL}. */
export const isRefusal = (status: number): boolean => status >= 300 && status !== 304;

/**
 * A misconfigured server refuses requests very fast. So it does not count as faster than another server if its share of
 * refusals is this much higher.
 */
const REFUSAL_MARGIN = 0.25;

interface History {
  /** The durations of the last successful requests, oldest first. */
  readonly durationsMs: number[];
  lastMs?: number;
  /** A moving average of the share of responses that are refusals. */
  refusals?: number;
  /** The duration that three quarters of those requests did not exceed. */
  usualMs: number;
  /** The duration that at least `SLOW_SAMPLES` of those requests reached. */
  slowMs: number;
  /** When the server last succeeded or became busy. */
  progressAt: number;
  pickedAt: number;
}

/** Measures the servers' requests, to tell a hung or slow server from a server that is only busy. */
export class ResponseTimes {
  readonly #clock: Clock;
  readonly #histories = new WeakMap<Member, History>();
  /** The duration of the last successful request to any server. */
  #lastMs = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Whether a server with requests in flight has stopped completing them. Until its first success, the other servers
   * show how long a request may take.
   */
  hasStalled(member: Member): boolean {
    const history = this.#histories.get(member);
    if (history === undefined) return false;
    const limitMs = Math.max(MIN_STALL_MS, STALL_FACTOR * (history.lastMs ?? this.#lastMs));
    return this.#clock.now() - history.progressAt > limitMs;
  }

  /** Whether several recent requests of `member` took far longer than most recent requests of `other`. */
  isFarSlower(member: Member, other: Member): boolean {
    const history = this.#histories.get(member);
    if (history === undefined || history.slowMs <= SLOW_MARGIN_MS) return false;
    const faster = this.#histories.get(other);
    if (faster === undefined || (faster.refusals ?? 0) > (history.refusals ?? 0) + REFUSAL_MARGIN) return false;
    return history.slowMs > SLOW_FACTOR * faster.usualMs + SLOW_MARGIN_MS && !hasExpired(history, this.#clock.now());
  }

  /** Wraps the lease of a new request, to record its duration if it succeeds. */
  watch(member: Member, lease: Lease): Lease {
    const startedAt = this.#clock.now();
    let history = this.#histories.get(member);
    history ??= { durationsMs: [], usualMs: Infinity, slowMs: 0, progressAt: startedAt, pickedAt: startedAt };
    this.#histories.set(member, history);
    if (hasExpired(history, startedAt)) Object.assign(history, { durationsMs: [], slowMs: 0 });
    history.pickedAt = startedAt;
    if (member.inFlight === 1) history.progressAt = startedAt; // idle time does not count
    return observeLease(lease, (result) => {
      if (result?.failed === true || result?.aborted === true) return;
      history.progressAt = this.#clock.now();
      this.#lastMs = history.lastMs = history.progressAt - startedAt;
      // A response that was never read ends without a result. Its duration is that of a timer, not of the server.
      if (result === undefined) return;
      const refusal = Number(result === REFUSAL);
      history.refusals = (refusal + (WINDOW - 1) * (history.refusals ?? refusal)) / WINDOW;
      addDuration(history, this.#lastMs);
    });
  }
}

function addDuration(history: History, ms: number): void {
  if (history.durationsMs.push(ms) > WINDOW) history.durationsMs.shift();
  const longestFirst = [...history.durationsMs].sort((a, b) => b - a);
  history.usualMs = longestFirst[Math.floor(longestFirst.length / 4)]!;
  history.slowMs = longestFirst[SLOW_SAMPLES - 1] ?? 0;
}

function hasExpired({ slowMs, pickedAt }: History, now: number): boolean {
  return slowMs > SLOW_MARGIN_MS && now - pickedAt > EXPIRY_FACTOR * slowMs;
}
