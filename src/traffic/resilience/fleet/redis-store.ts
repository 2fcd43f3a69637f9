/**
 * The Redis storage of `RedisRateLimiter`. Each key holds the time at which its full limit is available again, and the
 * time until then is the key's "debt". A Lua script adds the cost of allowed calls to it atomically.
 */
import { checkNumber } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { RateRule } from '../limits/algorithm.ts';
import { DEBT_CEILING, escapeKey, prefixOf, type Charge, type LimitStore } from './limit-store.ts';
import type { RedisRateLimiterOptions } from './redis-rate-limiter.ts';
import { RedisScript } from './redis-script.ts';

/**
 * Implements {@link LimitStore.charge}. The arguments are the capacity, then the cost per call and the number of calls
 * for each key. It is kept short, since some clients send it with each call.
 */
const SCRIPT = `local call, floor, min, max = redis.call, math.floor, math.min, math.max
local time, capacity, debts = call('TIME'), ARGV[1] + 0, {}
local now = time[1] * 1e6 + time[2]
for i = 1, #KEYS do
  local cost, times = ARGV[2 * i] + 0, ARGV[2 * i + 1]
  local stored = max(0, (tonumber(call('GET', KEYS[i])) or 0) - now)
  debts[i] = min(stored, max(floor(capacity), ${DEBT_CEILING}))
  if cost > 0 then times = min(times, floor(max(0, capacity - debts[i]) / cost)) end
  local after = max(0, floor(debts[i] + cost * times))
  if after ~= stored then call('SET', KEYS[i], ('%.0f'):format(now + after), 'PX', floor(after / 1000) + 1) end
end
return debts[2] and debts or debts[1]`;

const DEBT_RANGE = { min: 0, max: 2 ** 63, integer: false };

/**
 * Keeps the counts of a `RedisRateLimiter` in Redis. A key's "debt" is the time until its full limit is available
 * again.
 */
export class RedisStore implements LimitStore {
  readonly name = 'Redis';
  readonly timeoutMs = 1000;
  readonly isPooled = false;
  readonly prefix: string;
  batchSize: number;
  readonly #script: RedisScript;
  /**
   * Stored format: with `keyPrefix` and no `name`, a key in Redis is the prefix and the caller's key, unescaped.
   * Version 0.1.0 stored all its counts that way, by default under `quorate:limit:`.
   */
  readonly #hasPlainKeys: boolean;

  constructor(options: RedisRateLimiterOptions, rule: RateRule) {
    const { redis, name, keyPrefix = 'quorate:limit:', batchSize = 32 } = options;
    this.#script = new RedisScript(redis, SCRIPT);
    this.#hasPlainKeys = options.keyPrefix !== undefined && name === undefined;
    this.prefix = this.#hasPlainKeys ? keyPrefix : keyPrefix + prefixOf(rule, name);
    this.batchSize = checkNumber('batchSize', batchSize, { min: 1, max: 1000 });
  }

  async charge(charges: readonly Charge[], capacity: number): Promise<readonly number[]> {
    try {
      if (charges.length <= this.batchSize) return await this.#run(charges, capacity);
    } catch (error) {
      if (!/CROSSSLOT|same (hash )?slot/i.test(reasonOf(error))) throw error;
      this.batchSize = 1; // Redis Cluster rejected the script without running it
    }
    return (await Promise.all(charges.map((charge) => this.#run([charge], capacity)))).flat();
  }

  async #run(charges: readonly Charge[], capacity: number): Promise<readonly number[]> {
    const keys = charges.map(({ key }) => this.prefix + (this.#hasPlainKeys ? key : escapeKey(key)));
    const args = [capacity];
    for (const { cost, times } of charges) args.push(cost, times);
    const answer = await this.#script.run(keys, args.map(String));
    const debts: readonly unknown[] = Array.isArray(answer) ? answer : [answer];
    return charges.map((_, at) => checkNumber('the answer of Redis', Number(debts[at]), DEBT_RANGE));
  }
}
