import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, pickOptions } from '../../../core/options.ts';
import { Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { checkCharge, type RateRule } from '../limits/algorithm.ts';
import { KeyedNumbers } from '../limits/keyed-numbers.ts';
import { readRule } from '../limits/rate-limiter.ts';
import { resultOf, type RateLimitResult, type RateLimitState } from '../limits/result.ts';
import { ChargeBatcher, type LimitDecision } from './charge-batcher.ts';
import { DIVIDED_KEYS, DividedRateLimiter, type DividedRateLimiterOptions } from './divided-rate-limiter.ts';
import { DEBT_CEILING, type LimitStore } from './limit-store.ts';

/** The options that `RedisRateLimiter` and `SqlRateLimiter` share. */
export interface SharedRateLimiterOptions extends DividedRateLimiterOptions {
  /**
   * The name of the limit. Limiters share their counts if they have the same name, `limit`, `windowMs` and `burst`. The
   * name may have up to 64 letters, digits and `_./-`.
   *
   * @defaultValue `'default'`
   */
  readonly name?: string;
  /**
   * How long to wait for the store, in milliseconds, including connecting. After that the store counts as unavailable.
   *
   * @defaultValue 1000 for Redis, 2000 for a database
   */
  readonly timeoutMs?: number;
  /** How long to wait before trying an unavailable store again, in milliseconds. @defaultValue 1000 */
  readonly retryMs?: number;
  /**
   * What happens while the store is unavailable. `share`: each member allows the limit divided by `members`. `allow`:
   * all calls pass. `refuse`: all calls are refused.
   *
   * @defaultValue `'share'`
   */
  readonly whenAway?: 'share' | 'allow' | 'refuse';
}

export const SHARED_KEYS = `${DIVIDED_KEYS} name timeoutMs retryMs whenAway` as const;

/** What {@link SharedRateLimiter.status} returns. */
export interface SharedRateLimiterStatus {
  readonly allowed: number;
  readonly refused: number;
  /** Whether the store is unavailable. */
  readonly isAway: boolean;
  /** The error from the store's most recent outage. */
  readonly lastError: unknown;
}

/**
 * How long a key's "over the limit" result is cached, to save requests to the store. It is short, because another
 * process may refund calls meanwhile.
 */
const REFUSAL_CACHE_MS = 1000;

/** Offsets in a refused key's state: when the cached refusal expires, and when the bucket will be full. */
const [UNTIL, FULL_AT] = [0, 1];

/**
 * The base class of `RedisRateLimiter` and `SqlRateLimiter`: a rate limit that several processes (members) share
 * through Redis or a database (the store). The limit is exact however calls are spread among the members. Calls in the
 * same turn of the event loop share one request to the store. A key over its limit is refused locally for up to a
 * second. There is nothing to close.
 *
 * While the store is unavailable, each member allows its share, like `DividedRateLimiter`. If `members` is correct, the
 * members together stay within the limit. In the window in which the outage starts, up to twice the limit may pass,
 * because members do not know the store's counts. The start of each outage is reported.
 *
 * @group Inner
 */
export abstract class SharedRateLimiter implements Policy {
  readonly kind = 'rate-limit';
  /** The limit, its window and its burst. */
  readonly rule: RateRule;
  /** The prefix of this limiter's keys in the store. */
  readonly prefix: string;
  readonly #storeName: string;
  /**
   * The cost of one call, in microseconds. Each call adds it to the key's debt: the time until the full limit is
   * available again.
   */
  readonly #callCost: number;
  readonly #maxDebt: number;
  readonly #retryMs: number;
  readonly #whenUnavailable: 'share' | 'allow' | 'refuse';
  readonly #fallback: DividedRateLimiter;
  readonly #refusals: KeyedNumbers;
  readonly #batcher: ChargeBatcher;
  readonly #clock: Clock;
  #allowed = 0;
  #refused = 0;

  /** @internal */
  protected constructor(options: SharedRateLimiterOptions, storeOf: (rule: RateRule) => LimitStore) {
    this.rule = readRule(options);
    const store = storeOf(this.rule);
    const { timeoutMs = store.timeoutMs, retryMs = 1000, whenAway = 'share' } = options;
    if (!['share', 'allow', 'refuse'].includes(whenAway))
      throw new InvalidOptionError('whenAway', whenAway, "'share', 'allow' or 'refuse'");
    this.prefix = store.prefix;
    this.#storeName = store.name;
    this.#callCost = (this.rule.windowMs * 1000) / this.rule.limit;
    this.#maxDebt = (this.rule.burst + 0.001) * this.#callCost; // 0.001 absorbs floating-point error, as in `gcra`
    this.#retryMs = checkNumber('retryMs', retryMs, { min: 0, integer: false });
    this.#whenUnavailable = whenAway;
    this.#fallback = new DividedRateLimiter(pickOptions(options, DIVIDED_KEYS));
    this.#refusals = new KeyedNumbers(2, REFUSAL_CACHE_MS, options.maxKeys ?? 1_000_000);
    this.#clock = options.clock ?? systemClock;
    this.#batcher = new ChargeBatcher({
      store,
      capacity: this.#maxDebt,
      timeoutMs: checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false }),
      retryMs,
      clock: this.#clock,
      report: new Reporter(options).failures(
        `${store.name} is unavailable, so the rate limiter follows whenAway: '${whenAway}'`,
      ),
    });
  }

  /** Sets how many members share the limit while the store is unavailable. */
  setMembers(count: number): void {
    this.#fallback.setMembers(count);
  }

  /**
   * Checks whether the calls are allowed, and counts them if so. Also returns the remaining quota and its HTTP headers.
   *
   * @throws RefusedError with code `limit-unavailable` if the store is unavailable and `whenAway` is `'refuse'`
   * @throws OverloadedError if 10,000 calls with different keys or costs are already waiting for the database
   * @throws InvalidOptionError if `calls` is invalid or more than `burst`
   */
  consume(key = '', calls = 1): Promise<RateLimitResult> {
    return this.#consume(key, calls);
  }

  /** Like {@link SharedRateLimiter.consume}, but only says whether the call is allowed. */
  async allow(key = '', calls = 1): Promise<boolean> {
    return (await this.#consume(key, calls)).allowed;
  }

  /**
   * Returns the remaining quota of a key without counting a call. Rejects as {@link SharedRateLimiter.consume} does.
   */
  async look(key = ''): Promise<RateLimitState> {
    const decision = await this.#charge(key, 0);
    if (decision !== undefined) return this.#stateOf(decision.debt, 1);
    return this.#usesLocalShare() ? this.#fallback.look(key) : this.#stateOf(0, 1);
  }

  /**
   * Refunds calls that were allowed, for instance because they failed. While the store is unavailable, the refund
   * applies only to this member.
   *
   * @throws OverloadedError if too many calls are already waiting for the database
   * @throws InvalidOptionError if `calls` is invalid
   */
  async refund(key = '', calls = 1): Promise<void> {
    await this.#adjust(key, -checkNumber('calls', calls, { min: 0 }));
  }

  /**
   * Like `RateLimiter.charge`: counts a cost that is known only after the call, even if the key goes into debt.
   * While the store is unavailable, the charge applies only to this member's share.
   *
   * @param calls - the cost. A negative cost gives calls back, for example if an estimate was too high
   * @throws OverloadedError if too many calls are already waiting for the database
   * @throws InvalidOptionError if `calls` is not a finite number
   */
  async charge(key: string, calls: number): Promise<void> {
    checkCharge(calls);
    await this.#adjust(key, Math.max(calls, -this.#mostOwed()));
  }

  /** Restores the full limit of a key, like a {@link SharedRateLimiter.refund} of all its calls. */
  reset(key = ''): Promise<void> {
    return this.#adjust(key, -this.#mostOwed());
  }

  /**
   * Runs a task if the rate limit allows another call for `key`.
   *
   * @throws RefusedError with code `rate-limited` if the key is over its limit
   * @throws the errors of {@link SharedRateLimiter.consume}, and any error that the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const { allowed, retryAfterMs } = await this.#consume(options?.key ?? '', 1, signal);
    if (!allowed) throw new RefusedError('rate-limited', 'the rate limit was exceeded', retryAfterMs);
    signal?.throwIfAborted();
    return await task(signal);
  }

  /** Returns the counters, and whether the store is unavailable. */
  status(): SharedRateLimiterStatus {
    const { isStoreUnavailable: isAway, lastError } = this.#batcher;
    return { allowed: this.#allowed, refused: this.#refused, isAway, lastError };
  }

  async #consume(key: string, calls: number, signal?: AbortSignal): Promise<RateLimitResult> {
    checkNumber('calls', calls, { min: 0, max: this.rule.burst });
    let decision = calls > 0 ? this.#cachedRefusal(key) : undefined;
    if (decision === undefined) {
      decision = await this.#charge(key, calls, signal);
      if (decision?.allowed === false) this.#cacheRefusal(key, decision.debt);
    }
    const result =
      decision === undefined && this.#usesLocalShare()
        ? this.#fallback.consume(key, calls)
        : resultOf(decision?.allowed ?? true, this.#stateOf(decision?.debt ?? 0, calls), this.#callCost / 1000);
    if (result.allowed) this.#allowed++;
    else this.#refused++;
    return result;
  }

  /** Adds calls to a key, or gives them back, without checking the limit. */
  async #adjust(key: string, calls: number): Promise<void> {
    this.#clearRefusal(key);
    const request = calls > 0 ? this.#batcher.force(String(key), calls * this.#callCost) : this.#charge(key, calls);
    if (!(await request)) this.#fallback.charge(key, calls);
    this.#clearRefusal(key); // again, since a concurrent call may have cached a rejection during the await
  }

  /** More calls than any key can have used. */
  #mostOwed(): number {
    return this.rule.burst + 1 + DEBT_CEILING / this.#callCost;
  }

  /**
   * Counts calls against a key in the store. The key is converted to a string, because JavaScript callers may pass
   * numbers, and 7 and '7' must be the same key within a batch.
   */
  #charge(key: unknown, calls: number, signal?: AbortSignal): Promise<LimitDecision | undefined> {
    return this.#batcher.charge(String(key), calls * this.#callCost, signal);
  }

  #stateOf(debt: number, calls: number): RateLimitState {
    const available = this.#maxDebt - debt;
    return {
      limit: this.rule.burst,
      remaining: Math.max(0, Math.floor(available / this.#callCost)),
      resetMs: debt / 1000,
      retryAfterMs: Math.max(0, calls * this.#callCost - available) / 1000,
    };
  }

  /** Caches a refusal for as long as a single call would be refused. */
  #cacheRefusal(key: string, debt: number): void {
    const now = this.#clock.now();
    const { retryAfterMs, resetMs } = this.#stateOf(debt, 1);
    const offset = this.#offsetOf(key, now);
    this.#refusals.numbers[offset + UNTIL] = now + Math.min(retryAfterMs, REFUSAL_CACHE_MS);
    this.#refusals.numbers[offset + FULL_AT] = now + resetMs;
  }

  #clearRefusal(key: string): void {
    const offset = this.#offsetOf(key, this.#clock.now());
    this.#refusals.numbers[offset + UNTIL] = -Infinity;
  }

  #offsetOf(key: unknown, now: number): number {
    return this.#refusals.offsetOf(String(key), now);
  }

  #cachedRefusal(key: string): LimitDecision | undefined {
    const now = this.#clock.now();
    const offset = this.#offsetOf(key, now);
    const { numbers } = this.#refusals;
    return now < numbers[offset + UNTIL]!
      ? { allowed: false, debt: (numbers[offset + FULL_AT]! - now) * 1000 }
      : undefined;
  }

  /** Whether to use the local share while the store is unavailable. @throws RefusedError if `whenAway` is `'refuse'` */
  #usesLocalShare(): boolean {
    if (this.#whenUnavailable !== 'refuse') return this.#whenUnavailable === 'share';
    throw new RefusedError(
      'limit-unavailable',
      `cannot check the rate limit: ${this.#storeName} is unavailable`,
      this.#retryMs,
    );
  }
}
