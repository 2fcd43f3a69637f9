/** An adapter that lets the `express-rate-limit` middleware keep its counts in a shared rate limiter. */
import { InvalidOptionError } from '../../../core/errors.ts';
import { dateAfter, systemClock } from '../../../core/system.ts';
import { KeyedNumbers } from '../limits/keyed-numbers.ts';
import type { SharedRateLimiter } from './shared-rate-limiter.ts';

/** The usage of a key, in the form that `express-rate-limit` expects. */
export interface ExpressRateLimitHits {
  readonly totalHits: number;
  readonly resetTime: Date;
}

/** The option `store` of `express-rate-limit`, which calls these methods. */
export interface ExpressRateLimitStore {
  /** The key prefix, which separates the keys of different limits that apply to the same request. */
  readonly prefix: string;
  /**
   * Called by the middleware with its options.
   *
   * @throws InvalidOptionError if `limit` or `windowMs` differs between the middleware and the limiter. The limiter's
   * values apply in any case
   */
  init(options: { readonly limit: unknown; readonly windowMs: number; readonly skipFailedRequests?: unknown }): void;
  /** Counts a request, if it is allowed. */
  increment(key: string): Promise<ExpressRateLimitHits>;
  /** Refunds a request that was counted. */
  decrement(key: string): Promise<void>;
  /** Returns the usage of a key without counting a request. */
  get(key: string): Promise<ExpressRateLimitHits>;
  /** Resets a key to its full quota. */
  resetKey(key: string): Promise<void>;
}

/** Offsets in a key's state: how many refused requests the middleware may still refund, and until when. */
const [COUNT, UNTIL] = [0, 1];
const MAX_KEYS = 1_000_000;

/**
 * Creates a store for `express-rate-limit` from a `RedisRateLimiter` or `SqlRateLimiter`. Give the middleware and the
 * limiter the same `limit` and `windowMs`. `limit` cannot be a function: use one limiter for each value.
 *
 * `skipFailedRequests`, `skipSuccessfulRequests`, `getKey` and `resetKey` work. With `skipSuccessfulRequests`, a custom
 * `requestWasSuccessful` must return false for status 429. The quota refills gradually, not all at once at the end of a
 * window. If `limit` or `windowMs` differs from the limiter's, an error is logged and the limiter's rule applies.
 *
 * @throws InvalidOptionError
 */
export function expressRateLimitStore(limiter: SharedRateLimiter): ExpressRateLimitStore {
  const { rule, prefix } = limiter;
  // Tracks each key's rejected requests. The middleware may call `decrement` for those too, once it has answered.
  // The limiter never counted them, so passing that refund on would let extra requests through.
  const refusals = new KeyedNumbers(2, 2 * rule.windowMs, MAX_KEYS);
  const refusalsOf = (key: string): Float64Array => {
    const offset = refusals.offsetOf(key, systemClock.now());
    const numbers = refusals.numbers.subarray(offset, offset + 2);
    return systemClock.wall() <= numbers[UNTIL]! ? numbers : numbers.fill(0);
  };
  /** The middleware refuses a request whose `totalHits` are more than this. */
  let maxHits = rule.limit;
  /**
   * How long after its `resetTime` the refund of a refusal may still arrive. Without `skipFailedRequests` none is due,
   * and remembered refusals would only swallow the refunds of successful requests.
   */
  let lateRefundMs = rule.windowMs;
  return {
    prefix,
    init({ limit, windowMs, skipFailedRequests }) {
      if (skipFailedRequests === false) lateRefundMs = 0;
      if (typeof limit === 'number') maxHits = limit;
      if (limit !== rule.limit) throw new InvalidOptionError('limit', limit, `${rule.limit}, as in the limiter`);
      if (windowMs !== rule.windowMs)
        throw new InvalidOptionError('windowMs', windowMs, `${rule.windowMs}, as in the limiter`);
    },
    async increment(key) {
      const { allowed, remaining, resetMs, retryAfterMs } = await limiter.consume(key);
      if (allowed) return { totalHits: Math.max(1, maxHits - remaining), resetTime: dateAfter(resetMs) };
      const numbers = refusalsOf(key);
      const resetTime = dateAfter(retryAfterMs);
      numbers[COUNT]!++;
      numbers[UNTIL] = Math.max(numbers[UNTIL]!, resetTime.getTime() + lateRefundMs);
      return { totalHits: maxHits + 1, resetTime };
    },
    async decrement(key) {
      const numbers = refusalsOf(key);
      if (numbers[COUNT]! > 0) numbers[COUNT]!--;
      else await limiter.refund(key);
    },
    async get(key) {
      const { remaining, resetMs } = await limiter.look(key);
      return { totalHits: Math.max(0, maxHits - remaining), resetTime: dateAfter(resetMs) };
    },
    resetKey(key) {
      refusalsOf(key).fill(0);
      return limiter.reset(key);
    },
  };
}
