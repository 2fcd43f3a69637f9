import { describe, expect, it } from 'vitest';
import { redisStoreOf } from '../../../../src/traffic/resilience/fleet/redis-rate-limiter.js';

const RULE = { limit: 3, windowMs: 900, burst: 3 };

/** A store on a client of node-redis, and the keys and arguments of its scripts without the checksum. */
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
  const store = redisStoreOf({ ...RULE, ...options, redis }, RULE);
  const charge = (...keys: string[]) =>
    store.charge(
      keys.map((key, at) => ({ key, cost: 7, times: at + 1 })),
      100,
    );
  return { scripts, charge };
}

describe('limits on Redis', () => {
  it('send the cost and count of each key, and read its debt', async () => {
    const { scripts, charge } = setUp({ name: 'n', keyPrefix: 'p:' }, [[4, '5']]);
    expect(await charge('a', '%')).toEqual([4, 5]);
    expect(scripts).toEqual([{ keys: ['p:n:3/900/3:a', 'p:n:3/900/3:%0025'], values: '100,7,1,7,2' }]);
  });

  it.each([
    [{}, true],
    [{ name: 'n' }, false],
  ])('with %j send a script that reads marks: %s', async (options, reads) => {
    const redis = { eval: async (script: string) => Number(script.includes('storedRole')) };
    const store = redisStoreOf({ ...RULE, ...options, redis }, RULE);
    expect(await store.charge([{ key: 'a', cost: 1, times: 1 }], 100)).toEqual([Number(reads)]);
  });

  it('pass the debt of the copy on to the count', async () => {
    const { scripts, charge } = setUp({ batchSize: 1 }, [0, [0], 31, [45]]);
    expect(await charge('a')).toEqual([45]);
    expect(scripts.slice(2).map(({ values }) => values)).toEqual(['100,0,7,1,2', '100,31,7,1,0']);
  });

  it.each(['CROSSSLOT', 'NOPERM no access to a key'])('remember the refusal %s', async (refusal) => {
    const { scripts, charge } = setUp({}, [new Error(refusal), 0, 0, 0, 0, 0, 0]);
    for (const key of ['a', 'b']) await charge(key);
    expect(scripts.filter(({ keys }) => keys.length > 1)).toHaveLength(1);
  });

  it('check the rights for split scripts only once', async () => {
    const { scripts, charge } = setUp({ batchSize: 1 }, Array<number>(12).fill(0));
    for (const key of ['a', 'b', 'c']) await charge(key);
    expect(scripts).toHaveLength(2 + 3 * 2);
  });

  it('do not charge again after another error', async () => {
    await expect(setUp({}, [new Error('no answer'), 0, 0]).charge('a')).rejects.toThrow('no answer');
  });
});
