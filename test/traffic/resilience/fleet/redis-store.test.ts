import { describe, expect, it } from 'vitest';
import { createRedisStore } from '../../../../src/traffic/resilience/fleet/redis-rate-limiter.ts';

const RULE = { limit: 3, windowMs: 900, burst: 3 };

/** Creates a store on a mock node-redis client, and records each script's keys and arguments, omitting the checksum. */
function setUp(options: object, replies: unknown[]) {
  const scripts: { keys: string[]; values: string }[] = [];
  const redis = {
    evalSha: null,
    async eval(_: string, given: { keys: string[]; arguments: string[] }): Promise<unknown> {
      scripts.push({
        keys: given.keys,
        values: given.arguments.filter((_value, at) => at !== 1 || 'name' in options).join(),
      });
      const reply = replies.shift();
      if (reply instanceof Error) throw reply;
      return reply;
    },
  };
  const store = createRedisStore({ ...RULE, ...options, redis }, RULE);
  const charge = (...keys: string[]) =>
    store.charge(
      keys.map((key, at) => ({ key, cost: 7, times: at + 1 })),
      100,
    );
  return { scripts, charge };
}

describe('Redis rate limit store', () => {
  it("sends each key's cost and call count to Redis, and returns each key's usage", async () => {
    const { scripts, charge } = setUp({ name: 'n', keyPrefix: 'p:' }, [[4, '5']]);
    expect(await charge('a', '%')).toEqual([4, 5]);
    expect(scripts).toEqual([{ keys: ['p:n:3/900/3:a', 'p:n:3/900/3:%0025'], values: '100,7,1,7,2' }]);
  });

  it.each([
    [{}, true],
    [{ name: 'n' }, false],
  ])(
    'the Lua script reads `storedRole` only for an unnamed limiter (options: %j, reads it: %s)',
    async (options, reads) => {
      const redis = { eval: async (script: string) => Number(script.includes('storedRole')) };
      const store = createRedisStore({ ...RULE, ...options, redis }, RULE);
      expect(await store.charge([{ key: 'a', cost: 1, times: 1 }], 100)).toEqual([Number(reads)]);
    },
  );

  it('carries the usage stored under the legacy key over to the main key', async () => {
    const { scripts, charge } = setUp({ batchSize: 1 }, [0, [0], 31, [45]]);
    expect(await charge('a')).toEqual([45]);
    expect(scripts.slice(2).map(({ values }) => values)).toEqual(['100,0,7,1,2', '100,31,7,1,0']);
  });

  it.each(['CROSSSLOT', 'NOPERM no access to a key'])(
    'does not retry a multi-key script after the error %s',
    async (refusal) => {
      const { scripts, charge } = setUp({}, [new Error(refusal), 0, 0, 0, 0, 0, 0]);
      for (const key of ['a', 'b']) await charge(key);
      expect(scripts.filter(({ keys }) => keys.length > 1)).toHaveLength(1);
    },
  );

  it('checks permissions only once when each charge needs two scripts', async () => {
    const { scripts, charge } = setUp({ batchSize: 1 }, Array<number>(12).fill(0));
    for (const key of ['a', 'b', 'c']) await charge(key);
    expect(scripts).toHaveLength(2 + 3 * 2);
  });

  it('does not retry a charge after an unexpected error', async () => {
    await expect(setUp({}, [new Error('no answer'), 0, 0]).charge('a')).rejects.toThrow('no answer');
  });
});

it('a named store charges each key separately, and once, after Redis Cluster refuses a batch', async () => {
  const { scripts, charge } = setUp({ name: 'n' }, [new Error('CROSSSLOT'), 4, 5, 6, 7]);
  expect([...(await charge('a', 'b')), ...(await charge('a', 'b'))]).toEqual([4, 5, 6, 7]);
  expect(scripts.map(({ keys }) => keys.length)).toEqual([2, 1, 1, 1, 1]);
});
