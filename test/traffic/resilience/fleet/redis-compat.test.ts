import { describe, expect, it } from 'vitest';
import { UnnamedRedisStore } from '../../../../src/traffic/resilience/fleet/redis-compat.ts';

const RULE = { limit: 3, windowMs: 900, burst: 3 };
const [SHORT, LONG] = ['quorate:limit:', 'quorate:limit:default:3/900/3:'];

function open(options: object = {}, isForbidden = (_key: string) => false) {
  const scripts: { keys: string[]; arguments: string[] }[] = [];
  const redis = {
    evalSha: null,
    async eval(_: string, script: (typeof scripts)[number]): Promise<unknown> {
      if (script.keys.some(isForbidden)) throw new Error('NOPERM no access to one of the keys');
      scripts.push(script);
      return [4, 5, 6];
    },
  };
  const store = new UnnamedRedisStore({ ...RULE, ...options, redis }, RULE);
  const charge = (...keys: string[]) =>
    store.charge(
      keys.map((key) => ({ key, cost: 7, times: 9 })),
      100,
    );
  return { scripts, charge };
}

describe('the Redis store of an unnamed limiter', () => {
  it.each([
    [{}, [`${SHORT}%`, `${LONG}%0025`], '7 9 2 7 9 0'],
    [{ keyPrefix: SHORT }, [`${SHORT}%`], '7 9 1'],
    [{ keyPrefix: 'own:' }, ['own:%'], '7 9 0'],
  ])("with the options %j, sends the keys %j with their roles and the rule's checksum", async (options, keys, rest) => {
    const { scripts, charge } = open(options);
    await charge('%');
    expect(scripts).toEqual([{ keys, arguments: `100 875339066 0 ${rest}`.split(' ') }]);
  });

  it('returns the usage of each key in a batch', async () => {
    expect(await open().charge('a', 'b', 'c')).toEqual([4, 5, 6]);
  });

  it.each([
    ['logins:50/60000/2.5:ann', false],
    ['user:logins:5/60/5:ann', true],
  ])('decides for each key whether to mirror it to a legacy key (key: %s, mirrored: %s)', async (key, isMirrored) => {
    const { scripts, charge } = open();
    await charge(key);
    expect(scripts[0]!.keys.includes(SHORT + key)).toBe(isMirrored);
  });

  it('uses the legacy key as the counter, and charges it once, if the ACL forbids the main key', async () => {
    const { scripts, charge } = open({ batchSize: 1 }, (key) => key.startsWith(LONG));
    await charge('a');
    expect(scripts.map((script) => script.arguments.slice(-2).join())).toEqual(['0,2', '9,1']);
  });

  it('checks permissions first even if only some keys of a batch are mirrored', async () => {
    const { scripts, charge } = open({ batchSize: 1 });
    await charge('a', 'logins:5/60/5:ann');
    expect(scripts.map((script) => script.arguments.at(-2)).join()).toBe('0,0,0,9,9,9');
  });

  it('does not fall back to the legacy key if the ACL forbids its `keyPrefix`', async () => {
    await expect(open({ keyPrefix: 'own:' }, (key) => key === 'own:a').charge('a')).rejects.toBeInstanceOf(Error);
  });

  it('keeps mirroring after a charge whose keys were all forbidden', async () => {
    const { scripts, charge } = open({}, (key) => key.endsWith('a'));
    await expect(charge('a')).rejects.toBeInstanceOf(Error);
    await charge('b');
    expect(scripts).toMatchObject([{ keys: [`${SHORT}b`, `${LONG}b`] }]);
  });
});
