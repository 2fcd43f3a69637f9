import { expect, it } from 'vitest';
import { RedisRateLimiter } from 'quorate/resilience';

/** Makes the calls concurrently, and returns the keys of each script run. */
async function scriptsFor(calls: string[], options = {}) {
  const scripts: unknown[][] = [];
  const redis = {
    async eval(_: string, count: number, ...values: unknown[]) {
      scripts.push(values.slice(0, count));
      return Array<number>(count).fill(0);
    },
  };
  const limiter = new RedisRateLimiter({ redis, limit: 3, windowMs: 900, whenAway: 'refuse', ...options });
  await Promise.all(calls.map((key) => limiter.allow(key)));
  return scripts;
}

it.each([
  [{}, 'quorate:limit:default:3/900/3:a%0020b'],
  [{ name: 'default' }, 'quorate:limit:default:3/900/3:a%0020b'],
  [{ keyPrefix: 'keys:', name: 'logins' }, 'keys:logins:3/900/3:a%0020b'],
  [{ keyPrefix: 'keys:' }, 'keys:a b'],
])('a limiter with the options %j charges the Redis key %j', async (options, key) => {
  expect(await scriptsFor(['a b'], options)).toEqual([[key]]);
});

it.each(['API limit', 'a:b', ''])('a Redis limiter refuses the name %j', async (name) => {
  await expect(scriptsFor(['ann'], { name })).rejects.toThrow(`name is "${name}"`);
});

it.each([
  [{}, [3]],
  [{ batchSize: 2 }, [2, 1]],
  [{ batchSize: 1 }, [1, 1, 1]],
])('a Redis limiter with %j sends three keys in scripts of %j', async (options, sizes) => {
  expect((await scriptsFor(['a', 'b', 'c'], options)).map((keys) => keys.length)).toEqual(sizes);
});
