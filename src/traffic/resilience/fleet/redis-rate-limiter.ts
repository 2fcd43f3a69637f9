import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { reasonOf } from '../../../base/core/reason.js';
import { warn } from '../../../base/core/report.js';
import type { RateRule } from '../limits/algorithm.js';
import type { RateLimitResult } from '../limits/result.js';
import { escaped, prefixOf, type Charge, type LimitStore } from './limit-store.js';
import {
  SHARED_KEYS,
  SharedRateLimiter,
  type SharedRateLimiterOptions,
  type SharedRateLimiterStatus,
} from './shared-rate-limiter.js';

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

/** What `status` of a {@link RedisRateLimiter} returns. */
export type RedisRateLimiterStatus = SharedRateLimiterStatus;

/**
 * A {@link SharedRateLimiter} that keeps its counts in Redis and uses the Redis clock. A key expires once its full
 * limit is available again.
 */
export class RedisRateLimiter extends SharedRateLimiter {
  /** @throws InvalidOptionError */
  constructor(options: RedisRateLimiterOptions) {
    checkOptions('options', options, 'an object with redis, limit and windowMs');
    checkOptionKeys('RedisRateLimiter', options, `${SHARED_KEYS} redis keyPrefix batchSize`);
    super(options, (rule) => new RedisStore(options, rule));
  }

  /**
   * Works like {@link SharedRateLimiter.consume}. Calls in the same turn of the event loop are sent to Redis in one Lua
   * script. With Redis Cluster, one script is sent per key.
   */
  override consume(key?: string, calls?: number): Promise<RateLimitResult> {
    return super.consume(key, calls);
  }
}

/** {@link LimitStore.charge}. Value and expiry of a key are always set together. The arguments are the capacity, then cost and times of each key. */
const SCRIPT = `local time = redis.call('TIME')
local now, capacity, debts = time[1] * 1000000 + time[2], tonumber(ARGV[1]), {}
for i, key in ipairs(KEYS) do
  local cost, times = tonumber(ARGV[2 * i]), tonumber(ARGV[2 * i + 1])
  local stored = math.max(0, (tonumber(redis.call('GET', key)) or 0) - now)
  local debt = math.min(stored, math.floor(capacity))
  if cost > 0 then times = math.min(times, math.floor((capacity - debt) / cost)) end
  local after = math.max(0, math.floor(debt + cost * times))
  if after ~= stored then redis.call('SET', key, string.format('%.0f', now + after), 'PX', math.floor(after / 1000) + 1) end
  debts[i] = debt
end
return debts`;

class RedisStore implements LimitStore {
  readonly name = 'Redis';
  readonly timeoutMs = 1000;
  readonly isPooled = false;
  readonly prefix: string;
  batchSize: number;
  readonly #redis: ScriptClient | NodeRedisClient;
  /** Whether keys are stored as they come, as servers of all releases do under a `keyPrefix`. */
  readonly #isVerbatim: boolean;

  constructor(options: RedisRateLimiterOptions, rule: RateRule) {
    const { redis, name, keyPrefix = 'quorate:limit:', batchSize = 32 } = options;
    if (typeof (redis as Partial<ScriptClient> | undefined)?.eval !== 'function')
      throw new InvalidOptionError('redis', redis, 'a Redis client with eval, such as an ioredis client');
    if (typeof keyPrefix !== 'string') throw new InvalidOptionError('keyPrefix', keyPrefix, 'a string');
    this.#redis = redis;
    this.#isVerbatim = options.keyPrefix !== undefined && name === undefined;
    this.prefix = this.#isVerbatim ? keyPrefix : keyPrefix + prefixOf(rule, name);
    this.batchSize = checkNumber('batchSize', batchSize, { min: 1, max: 1000 });
    if (this.#isVerbatim) warnOfOtherRule(options, keyPrefix, rule);
  }

  async charge(charges: readonly Charge[], capacity: number): Promise<readonly number[]> {
    try {
      return await this.#run(charges, capacity);
    } catch (error) {
      if (charges.length === 1 || !/CROSSSLOT|same (hash )?slot/i.test(reasonOf(error))) throw error;
      this.batchSize = 1; // a cluster, which has run nothing of the script
      return (await Promise.all(charges.map((charge) => this.#run([charge], capacity)))).flat();
    }
  }

  async #run(charges: readonly Charge[], capacity: number): Promise<readonly number[]> {
    const redis = this.#redis;
    const keys = charges.map(({ key }) => this.prefix + (this.#isVerbatim ? key : escaped(key)));
    const values = [String(capacity)];
    for (const { cost, times } of charges) values.push(String(cost), String(times));
    const answer = await ('evalSha' in redis
      ? redis.eval(SCRIPT, { keys, arguments: values })
      : redis.eval(SCRIPT, keys.length, ...keys, ...values));
    const debts = [answer].flat();
    return keys.map((_, at) =>
      checkNumber('the answer of Redis', Number(debts[at]), { min: 0, max: 2 ** 63, integer: false }),
    );
  }
}

/** The rule that each `keyPrefix` of this process was last used with. */
const rules = new Map<string, string>();
const MAX_RULES = 1000;

function warnOfOtherRule(options: RedisRateLimiterOptions, keyPrefix: string, rule: RateRule): void {
  const own = `${rule.limit} calls in ${rule.windowMs} ms with a burst of ${rule.burst}`;
  const other = rules.get(keyPrefix) ?? own;
  if (rules.size === MAX_RULES) rules.clear();
  rules.set(keyPrefix, own);
  if (other === own) return;
  const problem = `two limiters with the keyPrefix "${keyPrefix}" share their counts but have different limits: ${other}, and ${own}`;
  warn(options, 'invalid-option', `${problem}; give each a name`);
}
