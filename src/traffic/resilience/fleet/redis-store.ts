/**
 * The Redis storage of `RedisRateLimiter`. Each key holds the time at which its full limit is available again, and the
 * time until then is the key's "debt". A Lua script adds the cost of allowed calls to it atomically.
 */
import { InvalidOptionError } from '../../../base/core/errors.ts';
import { checkNumber } from '../../../base/core/options.ts';
import { reasonOf } from '../../../base/core/reason.ts';
import { debtCeiling, escapeKey, type Charge, type LimitStore } from './limit-store.ts';
import type { RedisRateLimiterOptions } from './redis-rate-limiter.ts';
import { RedisScript } from './redis-script.ts';

export const DEFAULT_PREFIX = 'quorate:limit:';

/**
 * Implements {@link LimitStore.charge}. The arguments are the capacity, then the cost per call and the number of calls
 * for each key. It is kept short, since some clients send it with each call.
 */
const scriptOf = (ceiling: number): string => `local call, floor, min, max = redis.call, math.floor, math.min, math.max
local time, capacity, debts = call('TIME'), ARGV[1] + 0, {}
local now = time[1] * 1e6 + time[2]
for i = 1, #KEYS do
  local cost, times = ARGV[2 * i] + 0, ARGV[2 * i + 1]
  local stored = max(0, (tonumber(call('GET', KEYS[i])) or 0) - now)
  debts[i] = min(stored, max(floor(capacity), ${ceiling}))
  if cost > 0 then times = min(times, floor(max(0, capacity - debts[i]) / cost)) end
  local after = max(0, floor(debts[i] + cost * times))
  if after ~= stored then call('SET', KEYS[i], ('%.0f'):format(now + after), 'PX', floor(after / 1000) + 1) end
end
return debts[2] and debts or debts[1]`;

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
  /** Whether each key needs a separate script call, since keys may be on different servers. */
  #needsSingleKeyCalls: boolean;

  /** @param limitPrefix - what follows `keyPrefix` in all keys of this limit */
  constructor(options: RedisRateLimiterOptions, limitPrefix: string, defaultBatchSize = 32, script = scriptOf) {
    const { redis, keyPrefix = DEFAULT_PREFIX, batchSize = defaultBatchSize } = options;
    if (typeof (redis as Partial<typeof redis> | undefined)?.eval !== 'function')
      throw new InvalidOptionError('redis', redis, 'a Redis client with eval, such as an ioredis client');
    if (typeof keyPrefix !== 'string') throw new InvalidOptionError('keyPrefix', keyPrefix, 'a string');
    this.#script = new RedisScript(redis, script(debtCeiling(options)));
    this.#needsSingleKeyCalls = options.batchSize === 1;
    this.prefix = keyPrefix + limitPrefix;
    this.batchSize = checkNumber('batchSize', batchSize, { min: 1, max: 1000 });
  }

  async charge(charges: readonly Charge[], capacity: number): Promise<readonly number[]> {
    const run = (batch: readonly Charge[]): Promise<readonly unknown[]> => {
      const keys = batch.map(({ key }) => this.prefix + escapeKey(key));
      const args = [capacity];
      for (const { cost, times } of batch) args.push(cost, times);
      return this.eval(keys, args);
    };
    const answers = await this.tryMultiKey(() => run(charges));
    if (answers !== undefined) return charges.map((_, at) => parseDebt(answers[at]));
    return Promise.all(charges.map(async (charge) => parseDebt((await run([charge]))[0])));
  }

  /** Runs a script with several keys. Resolves with `undefined` if each key needs a separate script call. */
  protected async tryMultiKey(run: () => Promise<readonly unknown[]>): Promise<readonly unknown[] | undefined> {
    if (this.#needsSingleKeyCalls) return undefined;
    try {
      return await run();
    } catch (error) {
      if (!/CROSSSLOT|same (hash )?slot/i.test(reasonOf(error))) throw error;
      this.#needsSingleKeyCalls = true; // Redis Cluster rejected the script without running it
      this.batchSize = 1;
      return undefined;
    }
  }

  protected async eval(keys: string[], args: readonly (string | number)[]): Promise<readonly unknown[]> {
    const answer = await this.#script.run(keys, args.map(String));
    return Array.isArray(answer) ? (answer as unknown[]) : [answer];
  }
}

export function parseDebt(answer: unknown): number {
  return checkNumber('the answer of Redis', Number(answer), { min: 0, max: 2 ** 63, integer: false });
}
