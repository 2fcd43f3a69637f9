import { checkOptionKeys } from '../../../core/options.ts';
import type { RateLimitResult } from '../limits/result.ts';
import { RedisStore } from './redis-store.ts';
import { SHARED_KEYS, SharedRateLimiter, type SharedRateLimiterOptions } from './shared-rate-limiter.ts';

/** The part of a Redis client that the limiter needs. An `ioredis` client implements it. */
export interface ScriptClient {
  /** Runs a Lua script. The first `keyCount` of `args` are the keys. */
  eval(script: string, keyCount: number, ...args: (string | number)[]): Promise<unknown>;
}

/** The part of a client or cluster of the `redis` package that the limiter needs. */
export interface NodeRedisClient {
  /** Runs a Lua script. */
  eval(script: string, options: { keys: string[]; arguments: string[] }): Promise<unknown>;
  /** Used only to distinguish this client from a {@link ScriptClient}. */
  readonly evalSha: unknown;
}

/** Options of {@link RedisRateLimiter}. */
export interface RedisRateLimiterOptions extends SharedRateLimiterOptions {
  /** A client or cluster of `ioredis` or `redis`, or an object with an `eval` method like that of `ioredis`. */
  readonly redis: ScriptClient | NodeRedisClient;
  /**
   * The prefix of the keys in Redis. The limiter appends its `name`, its limit settings and the caller's key. If you
   * set `keyPrefix` without `name`, only the caller's key is appended, so each limit needs its own prefix.
   *
   * @defaultValue `'quorate:limit:'`
   */
  readonly keyPrefix?: string;
  /**
   * The maximum number of keys that one Lua script checks. Set it to 1 behind a proxy that sends a script to the server
   * of its first key, such as twemproxy. With Redis Cluster, the limiter switches to 1 automatically.
   *
   * @defaultValue 32
   */
  readonly batchSize?: number;
}

/**
 * A {@link SharedRateLimiter} that keeps its counts in Redis and uses the Redis clock. A key expires once its full
 * limit is available again.
 *
 * - Keys look like `quorate:limit:logins:5/3600000/5:ann`, and expire automatically. On Redis Cluster, each key takes
 *   its own script call. Behind a sharding proxy such as twemproxy, set `batchSize: 1`.
 * - If an ACL also allows `+evalsha`, an `ioredis` client sends only the script's hash.
 * - Under load, calls from the same event loop turn are batched into one request.
 */
export class RedisRateLimiter extends SharedRateLimiter {
  /** @throws InvalidOptionError */
  constructor(options: RedisRateLimiterOptions) {
    checkOptionKeys('RedisRateLimiter', options, `${SHARED_KEYS} redis keyPrefix batchSize`);
    super(options, (rule) => new RedisStore(options, rule));
  }

  /**
   * Works like {@link SharedRateLimiter.consume}. Calls in the same turn of the event loop are sent to Redis together,
   * with up to `batchSize` keys in one Lua script. While calls come one at a time, each is sent without waiting for
   * the end of its turn.
   */
  override consume(key?: string, calls?: number): Promise<RateLimitResult> {
    return super.consume(key, calls);
  }
}
