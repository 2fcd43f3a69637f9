/**
 * Tracks the failures of the work on each shard. A process declines a shard that keeps failing, so that the shard is
 * assigned to another process. An attempt is one run of the work, and a streak is a series of consecutive failures.
 */
import type { Clock } from '../../core/clock.ts';
import { exponentialMs } from '../../core/waiting/index.ts';

/** After this many consecutive failures on a shard, a process declines the shard, so that another process gets it. */
const MIN_FAILURES = 3;
/** The minimum time between the first and last of those failures, so that a brief burst does not move the shard. */
const MIN_FAILING_MS = 5000;

/** A failed attempt that began this long after the previous failure does not count as consecutive. */
const MAX_GAP_MS = 60_000;

/** An attempt that ran longer than this counts as healthy, so its failure begins a new streak. */
const MAX_ATTEMPT_MS = 480_000;

/** How long a shard is declined. The time doubles while the process keeps failing. */
const INITIAL_BACKOFF_MS = 60_000;
const MAX_BACKOFF_MS = 480_000;

/** A series of consecutive failures on one shard. */
interface Streak {
  readonly firstAt: number;
  /** `firstAt` by the wall clock, for other processes. */
  readonly since: number;
  /** How long the shard is declined once the streak is long enough. */
  readonly backoffMs: number;
  count: number;
  lastAt: number;
  declinedUntil: number;
}

/** Counts the failures of one process, and decides which shards it leaves to others for a while. */
export class ShardFailures {
  readonly #clock: Clock;
  readonly #streaks = new Map<number, Streak>();
  /**
   * The last failure of each shard. `attemptMs` is how long the attempt ran. The shard counts as recovered if it does
   * not fail again before `failingUntil`.
   */
  readonly #lastFailures = new Map<number, { readonly attemptMs: number; readonly failingUntil: number }>();
  #lastSlowFailureAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Counts the failure of an attempt that ran for `ranMs`.
   *
   * @param isSlowFailureUsual - whether every process has recently failed after a long attempt. If so, such a failure
   * begins a new streak
   */
  add(shard: number, ranMs = 0, isSlowFailureUsual = false): void {
    const now = this.#clock.now();
    const attemptMs = ranMs > MAX_ATTEMPT_MS ? 0 : ranMs;
    const startedAt = isSlowFailureUsual ? now : now - attemptMs;
    if (attemptMs >= MAX_GAP_MS) this.#lastSlowFailureAt = now;
    // Estimate how long an attempt takes to fail. Use the shorter of the last two attempts, because the first failed
    // attempt also includes the time in which it ran normally.
    const timeToFailMs = Math.min(attemptMs, this.#lastFailures.get(shard)?.attemptMs ?? 0);
    this.#lastFailures.set(shard, { attemptMs, failingUntil: now + MIN_FAILING_MS + 2 * timeToFailMs });
    let streak = this.#streaks.get(shard);
    if (streak === undefined || startedAt >= Math.max(streak.lastAt + MAX_GAP_MS, streak.declinedUntil))
      this.#streaks.set(shard, (streak = this.#newStreak(now, startedAt)));
    streak.lastAt = now;
    if (++streak.count >= MIN_FAILURES && now - streak.firstAt >= MIN_FAILING_MS)
      streak.declinedUntil = now + streak.backoffMs;
  }

  /** Accepts all shards again, and restarts the count of failures. */
  reset(): void {
    this.#streaks.clear();
  }

  /** Maps each shard that has failed recently to the milliseconds left until it counts as recovered. */
  failing(): Map<number, number> {
    const now = this.#clock.now();
    const recent = [...this.#lastFailures].filter(([, { failingUntil }]) => now < failingUntil);
    return new Map(recent.map(([shard, { failingUntil }]) => [shard, failingUntil - now]));
  }

  /** Whether the last attempt at a failing shard lasted a minute or more. */
  get isSlow(): boolean {
    return [...this.failing().keys()].some((shard) => this.#lastFailures.get(shard)!.attemptMs >= MAX_GAP_MS);
  }

  /** How much longer the last failure of a long attempt counts as recent; 0 if it does not. */
  get slowFailureLeftMs(): number {
    return Math.max(0, this.#lastSlowFailureAt + MAX_ATTEMPT_MS - this.#clock.now());
  }

  /** The shards that are declined, each with the time of its first failure. */
  declined(): Record<number, number> {
    return Object.fromEntries(this.#declinedStreaks().map(([shard, { since }]) => [shard, since]));
  }

  /** The time until a declined shard is accepted again; `Infinity` if none is declined. */
  get leftMs(): number {
    const now = this.#clock.now();
    return Math.min(...this.#declinedStreaks().map(([, { declinedUntil }]) => declinedUntil - now));
  }

  #declinedStreaks(): [number, Streak][] {
    const now = this.#clock.now();
    return [...this.#streaks].filter(([, { declinedUntil }]) => now < declinedUntil);
  }

  /**
   * Starts counting a new series of failures. If any shard's backoff ended recently, the new backoff is twice as long.
   * It carries over between shards, because a faulty process may get different shards each time.
   */
  #newStreak(now: number, startedAt: number): Streak {
    let backoffMs = INITIAL_BACKOFF_MS;
    for (const earlier of this.#streaks.values())
      if (earlier.declinedUntil <= now && startedAt < earlier.declinedUntil + MAX_GAP_MS)
        backoffMs = Math.max(backoffMs, exponentialMs(earlier.backoffMs, 1, MAX_BACKOFF_MS));
    const since = Math.floor(this.#clock.wall());
    return { firstAt: now, since, backoffMs, count: 0, lastAt: now, declinedUntil: -Infinity };
  }
}
