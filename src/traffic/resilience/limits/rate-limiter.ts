import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { processWarner } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { checkCharge, type LimitAlgorithm, type RateRule } from './algorithm.ts';
import { withDebt, type DebtAlgorithm } from './debt.ts';
import { gcra } from './gcra.ts';
import { KeyedNumbers } from './keyed-numbers.ts';
import { resultOf, type RateLimitResult, type RateLimitState } from './result.ts';

/** Options of {@link RateLimiter}. */
export interface RateLimiterOptions {
  /** How many calls of a key may pass in `windowMs`. */
  readonly limit: number;
  /** The length of the window in milliseconds. Any length works, even months. */
  readonly windowMs: number;
  /** How many calls may pass at once. `slidingCounter` and `slidingLog` always allow `limit`. @defaultValue `limit` */
  readonly burst?: number;
  /**
   * The algorithm that counts calls: `gcra`, `slidingCounter`, `slidingLog`, or your own.
   *
   * @defaultValue `gcra`, which is exact and stores one number per key
   */
  readonly algorithm?: (rule: RateRule) => LimitAlgorithm;
  /**
   * The maximum number of keys. Beyond it, the least recently used keys are forgotten and get their full limit again.
   *
   * @defaultValue 1000000
   */
  readonly maxKeys?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link RateLimiter.status} returns. */
export interface RateLimiterStatus {
  readonly allowed: number;
  readonly refused: number;
  /** An upper bound on the number of stored keys: a key may be counted twice. */
  readonly keys: number;
  /** How many keys were forgotten because there were more than `maxKeys`. */
  readonly forgotten: number;
}

/**
 * Limits how many calls each key may make per time window, and refuses the rest. To queue calls instead, use
 * `LeakyQueue`. To protect a server that slows down under load, use `ConcurrencyLimiter`.
 *
 * O(1) per call, without timers.
 *
 * At a million keys, each takes 38 bytes plus its string, and a busy key temporarily takes twice that.
 */
export class RateLimiter implements Policy {
  readonly kind = 'rate-limit';
  readonly #createAlgorithm: (rule: RateRule) => LimitAlgorithm;
  readonly #maxKeys: number;
  readonly #clock: Clock;
  #rule: RateRule;
  #algorithm: LimitAlgorithm;
  /** The same as `#algorithm` from the first `charge` on. Until then, keys take no memory for debt. */
  #debts: DebtAlgorithm | undefined;
  #keys: KeyedNumbers;
  /** The number of keys evicted before the last `setLimit`. */
  #evictedBefore = 0;
  #allowed = 0;
  #refused = 0;
  /** Built once, because every call warns after the first eviction. */
  #evictionWarning: string | undefined;
  /** A limiter that wraps this one replaces it with its own. @internal */
  warner = processWarner;

  /** @throws InvalidOptionError */
  constructor(options: RateLimiterOptions) {
    checkOptionKeys('RateLimiter', options, 'limit windowMs burst algorithm maxKeys clock');
    this.#rule = readRule(options);
    const { algorithm = gcra, maxKeys = 1_000_000 } = options;
    this.#createAlgorithm = algorithm;
    this.#algorithm = algorithm(this.#rule);
    this.#maxKeys = checkNumber('maxKeys', maxKeys, { min: 1 });
    this.#keys = new KeyedNumbers(this.#algorithm.width, this.#algorithm.keepMs, maxKeys);
    this.#clock = options.clock ?? systemClock;
  }

  /**
   * Changes the limit. Earlier calls still count: after 4 calls, a key has 16 left under a new limit of 20, and none
   * under a limit of 3. As in the constructor, `burst` defaults to `limit`.
   *
   * O(keys), and O(1) when the limit is the same as before.
   *
   * @throws InvalidOptionError if an option is invalid; the limit then stays unchanged
   */
  setLimit(options: Pick<RateLimiterOptions, 'limit' | 'windowMs' | 'burst'>): void {
    checkOptionKeys('setLimit', options, 'limit windowMs burst', this.warner);
    const rule = readRule(options);
    const { limit, windowMs, burst } = this.#rule;
    if (rule.limit === limit && rule.windowMs === windowMs && rule.burst === burst) return;
    const oldAlgorithm = this.#algorithm;
    const plain = this.#createAlgorithm(rule);
    const debts = this.#debts && addDebt(plain, rule);
    const algorithm = debts ?? plain;
    const keys = new KeyedNumbers(algorithm.width, algorithm.keepMs, this.#maxKeys);
    const now = this.#clock.now();
    this.#keys.forEach((key, numbers, at) => {
      const history = oldAlgorithm.history?.(numbers, at, now, rule.burst) ?? [
        [Math.min(burst - oldAlgorithm.remaining(numbers, at, now), rule.burst), now],
      ];
      for (const [calls, time] of history) {
        if (calls <= 0) continue;
        const offset = keys.offsetOf(key, now);
        algorithm.count(keys.numbers, offset, calls, time);
      }
      const owed = this.#debts?.owed(numbers, at, now);
      if (owed) chargeKey(debts!, keys, key, owed, now);
    });
    this.#evictedBefore += this.#keys.forgotten;
    this.#rule = rule;
    this.#algorithm = algorithm;
    this.#debts = debts;
    this.#keys = keys;
  }

  /**
   * Returns whether a call is allowed, and counts it if so. This is the cheapest check.
   *
   * @param calls - the cost, for example the number of calls in a batch
   * @param now - the clock's current time, if you already have it
   * @throws InvalidOptionError if `calls` is negative, or is more than `burst` and so could never be allowed
   */
  allow(key = '', calls = 1, now = this.#clock.now()): boolean {
    const { burst } = this.#rule;
    if (typeof calls === 'string') calls = Number(calls);
    if (Number.isNaN(now)) throw new InvalidOptionError('now', now, 'a time in milliseconds');
    if (!(calls >= 0 && calls <= burst)) checkNumber('calls', calls, { min: 0, max: burst });
    const at = this.#keys.offsetOf(key, now);
    const { numbers, forgotten } = this.#keys;
    if (forgotten > 0) this.#warnOfEviction();
    if (this.#algorithm.waitMs(numbers, at, calls, now) > 0) {
      this.#refused++;
      return false;
    }
    this.#algorithm.count(numbers, at, calls, now);
    this.#allowed++;
    return true;
  }

  /** Like {@link RateLimiter.allow}, but also returns the remaining quota and the matching HTTP headers. */
  consume(key = '', calls = 1): RateLimitResult {
    const now = this.#clock.now();
    const { limit, windowMs } = this.#rule;
    return resultOf(this.allow(key, calls, now), this.look(key, now, calls), windowMs / limit);
  }

  /**
   * Returns the remaining quota of a key without counting a call.
   *
   * @param calls - the number of calls for which to compute `retryAfterMs`
   */
  look(key = '', now = this.#clock.now(), calls = 1): RateLimitState {
    const numbers = this.#keys.copyOf(key);
    return {
      limit: this.#rule.burst,
      remaining: Math.max(0, Math.floor(this.#algorithm.remaining(numbers, 0, now))),
      resetMs: this.#algorithm.resetMs(numbers, 0, now),
      retryAfterMs: this.#algorithm.waitMs(numbers, 0, Number(calls), now),
    };
  }

  /**
   * Runs a task if the rate limit allows another call for `key`.
   *
   * @throws RefusedError with code `rate-limited` if the key is over its limit
   * @throws any error that the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const { key = '' } = options ?? {};
    const now = this.#clock.now();
    if (this.allow(key, 1, now)) return await task(signal);
    throw new RefusedError('rate-limited', 'the rate limit was exceeded', this.look(key, now).retryAfterMs);
  }

  /**
   * Counts a cost that is known only after the call, such as the tokens of an LLM's response. It is never refused. A
   * key that is charged more than it has left goes into debt, which it pays off at `limit` calls per window. Until then
   * its calls are refused.
   *
   * The first charge is O(keys), and adds two numbers to each key. Idle keys are then kept for as long as the largest
   * debt took to pay off, up to `maxKeys`.
   *
   * @param calls - the cost. A negative cost gives calls back, for example if an estimate was too high
   * @throws InvalidOptionError if `calls` is not a finite number
   */
  charge(key: string, calls: number): void {
    checkCharge(calls);
    const now = this.#clock.now();
    if (this.#debts === undefined) {
      this.#algorithm = this.#debts = addDebt(this.#algorithm, this.#rule);
      this.#keys = this.#keys.widen(this.#debts.width, now);
    }
    chargeKey(this.#debts, this.#keys, key, calls, now);
  }

  /** Remembers unused keys for at least this long from now on. @internal */
  keepKeysFor(ms: number): void {
    this.#keys.keepFor(ms);
  }

  /** Returns the counters. */
  status(): RateLimiterStatus {
    const { size: keys, forgotten } = this.#keys;
    return { allowed: this.#allowed, refused: this.#refused, keys, forgotten: this.#evictedBefore + forgotten };
  }

  #warnOfEviction(): void {
    this.warner.warnOnce(
      'store-full',
      (this.#evictionWarning ??= `a rate limiter has too many keys for maxKeys (${this.#maxKeys}), so limits may be reset early; raise maxKeys to twice the number of keys in a window`),
    );
  }
}

function addDebt(algorithm: LimitAlgorithm, { limit, windowMs }: RateRule): DebtAlgorithm {
  return withDebt(algorithm, () => algorithm.paceMs?.() ?? windowMs / limit);
}

/** Charges a key, and keeps it until its debt is paid, even if it is idle. */
function chargeKey(algorithm: DebtAlgorithm, keys: KeyedNumbers, key: string, calls: number, now: number): void {
  const at = keys.offsetOf(key, now);
  algorithm.charge(keys.numbers, at, calls, now);
  keys.keepFor(algorithm.resetMs(keys.numbers, at, now));
}

/** Extracts and validates `limit`, `windowMs` and `burst`. @throws InvalidOptionError */
export function readRule(options: RateLimiterOptions): RateRule {
  const limit = checkNumber('limit', options.limit, { min: 1 });
  const windowMs = checkNumber('windowMs', options.windowMs, { min: 1, integer: false });
  return { limit, windowMs, burst: checkNumber('burst', options.burst ?? limit, { min: 1 }) };
}
