import { expect, it } from 'vitest';
import { RedisRateLimiter } from 'quorate/resilience';

const SHORT = 'quorate:limit:ann';
const LONG = 'quorate:limit:default:3/900/3:ann';

/** Makes the calls concurrently, and returns the keys of each script run that charged something. */
async function scriptsFor(calls: string[], options = {}, refusalOf = (_: unknown[]): string | false => false) {
  const scripts: unknown[][] = [];
  const redis = {
    async eval(_: string, count: number, ...values: unknown[]) {
      const keys = values.slice(0, count);
      const refusal = refusalOf(keys);
      if (refusal) throw new Error(refusal);
      const times = values.at(-2);
      if (times !== '0') scripts.push(keys);
      return keys.map(() => 0);
    },
  };
  const limiter = new RedisRateLimiter({ redis, limit: 3, windowMs: 900, whenAway: 'refuse', ...options });
  await Promise.all(calls.map((key) => limiter.allow(key)));
  return scripts;
}

it.each([
  [{}, [[SHORT, LONG]]],
  [{ batchSize: 1 }, [[SHORT], [LONG]]],
  [{ name: 'default' }, [[LONG]]],
  [{ keyPrefix: 'keys:' }, [['keys:ann']]],
])('a limiter with the options %j charges the Redis keys %j', async (options, scripts) => {
  expect(await scriptsFor(['ann'], options)).toEqual(scripts);
});

it.each(['API limit', 'a:b', ''])('the invalid name %j is ignored with a warning', async (name) => {
  const warnings: string[] = [];
  const log = (_: string, message: string) => warnings.push(message);
  expect(await scriptsFor(['ann'], { name, log })).toEqual([[SHORT, LONG]]);
  expect(warnings).toEqual([expect.stringContaining(`name is "${name}"`)]);
});

it('an unnamed Redis limiter runs one script per key, so that a proxy can route each script', async () => {
  expect(await scriptsFor(['a', 'b', 'c'], { keyPrefix: 'keys:' })).toEqual([['keys:a'], ['keys:b'], ['keys:c']]);
});

it('on Redis Cluster, a limiter updates the legacy key and the main key in separate scripts', async () => {
  expect(await scriptsFor(['ann'], {}, (keys) => keys.length > 1 && 'CROSSSLOT')).toEqual([[SHORT], [LONG]]);
});

it('a Redis limiter updates only the main key if the ACL forbids the legacy key', async () => {
  expect(await scriptsFor(['ann'], {}, (keys) => keys.includes(SHORT) && 'NOPERM no access to a key')).toEqual([
    [LONG],
  ]);
});

it('a Redis limiter updates only the legacy keys if the ACL allows only the keys of version 0.1', async () => {
  const scripts = await scriptsFor(['a', 'b', 'c'], {}, (keys) => keys.join().includes('default') && 'NOPERM a key');
  expect(scripts).toEqual([['quorate:limit:a'], ['quorate:limit:b'], ['quorate:limit:c']]);
});

it("a Redis limiter skips a legacy key that would collide with another limiter's key", async () => {
  expect(await scriptsFor(['logins:5/60/5:ann'])).toEqual([['quorate:limit:default:3/900/3:logins:5/60/5:ann']]);
});

it.each([{}, { batchSize: 1 }, { batchSize: 3 }])(
  'a Redis Cluster limiter with %j counts each call once if the ACL allows only legacy keys',
  async (options) => {
    const refusalOf = (keys: unknown[]) =>
      keys.length > 1 ? 'CROSSSLOT' : keys.join().includes('default') && 'NOPERM a key';
    const scripts = await scriptsFor(['a', 'b', 'c'], options, refusalOf);
    expect(scripts).toEqual([['quorate:limit:a'], ['quorate:limit:b'], ['quorate:limit:c']]);
  },
);
