import { describe, expect, it } from 'vitest';
import { RedisStore } from '../../../../src/traffic/resilience/fleet/redis-store.ts';

const RULE = { limit: 3, windowMs: 900, burst: 3 };

/** Creates a store on a mock node-redis client, and records each script's keys and arguments. */
function setUp(options: object, replies: unknown[]) {
  const scripts: { keys: string[]; values: string }[] = [];
  const redis = {
    evalSha: null,
    async eval(_: string, given: { keys: string[]; arguments: string[] }): Promise<unknown> {
      scripts.push({
        keys: given.keys,
        values: given.arguments.join(),
      });
      const reply = replies.shift();
      if (reply instanceof Error) throw reply;
      return reply;
    },
  };
  const store = new RedisStore({ ...RULE, ...options, redis }, RULE);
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

  it('does not retry a charge after an unexpected error', async () => {
    await expect(setUp({}, [new Error('no answer'), 0, 0]).charge('a')).rejects.toThrow('no answer');
  });
});

it('a store charges each key separately, and once, after Redis Cluster refuses a batch', async () => {
  const { scripts, charge } = setUp({ name: 'n' }, [new Error('CROSSSLOT'), 4, 5, 6, 7]);
  expect([...(await charge('a', 'b')), ...(await charge('a', 'b'))]).toEqual([4, 5, 6, 7]);
  expect(scripts.map(({ keys }) => keys.length)).toEqual([2, 1, 1, 1, 1]);
});
