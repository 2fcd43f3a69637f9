import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { QuorateError, seededRandom } from '../../../../src/entries/core.ts';
import { checkSeeds, Seeds } from '../../../../src/replication/membership/node/seeds.ts';
import { catchWarnings } from '../../../support/warnings.ts';
import { SeedScenario } from './seeds-setup.ts';

describe('a member whose seed is gone', () => {
  it('does not rejoin after leaving, even if the seed returns', async () => {
    const scene = new SeedScenario();
    const seed = scene.startSeed();
    const web = await scene.startWeb();
    await scene.settled(seed.membership.leave());
    await seed.crash();
    await scene.settled(web.leave());
    scene.startSeed();
    await scene.clock.run(60_000);
    expect(web.status().self.state).toBe('left');
  });
});

it.each([
  [false, [{ code: 'no-seed' }]],
  [true, []],
])('a member reports `no-seed` once, unless `ready()` was called (called: %s)', async (asks, expected) => {
  const [scene, warnings] = [new SeedScenario(), catchWarnings()];
  const { membership, crash } = scene.start('web');
  onTestFinished(crash);
  const platform = { clock: scene.clock, random: () => 0.5 };
  const seeds = new Seeds(membership, { id: 'web', identify: () => new Promise(() => {}) }, ['seed:1'], platform);
  if (asks) await scene.settled(seeds.ready(100));
  await scene.settled(sleepInBackground(scene.clock, 30_000));
  expect(warnings).toMatchObject(expected);
});

it('a member resets its backoff when a seed returns after a long outage', async () => {
  const scene = new SeedScenario();
  const first = scene.startSeed();
  await scene.startWeb();
  await scene.settled(first.membership.leave());
  await first.crash();
  await scene.clock.run(20_000);
  const second = scene.startSeed();
  await scene.clock.run(5000);
  const { looks } = scene;
  const left = second.membership.leave();
  await scene.clock.run(1000);
  expect(scene.looks).toBeGreaterThan(looks);
  await scene.settled(left);
  await second.crash();
});

describe('a member with several seeds', () => {
  /** Each address is also its member's name. `silent` never responds, and `twin` has this member's name. */
  function start(addresses: readonly string[]) {
    const scene = new SeedScenario();
    const warnings = catchWarnings();
    const { membership, crash } = scene.start('web');
    onTestFinished(crash);
    const join = vi.spyOn(membership, 'join').mockResolvedValue();
    const identify = vi.fn(async (address: string): Promise<string> => {
      if (address === 'twin') throw new QuorateError('same-id', 'the name is taken');
      return address === 'silent' ? new Promise(() => {}) : address;
    });
    const seeds = new Seeds(membership, { id: 'web', identify }, addresses, { clock: scene.clock, random: () => 0.5 });
    return { scene, warnings, membership, join, seeds };
  }

  it.each([
    [[], { value: true }],
    [['web'], { value: true }],
    [['web', 'silent'], { value: false }],
    [['silent', 'web', 'seed'], { value: true }],
    [['silent', 'twin'], { reason: { code: 'same-id' } }],
  ])('with seeds %j, settles every `ready()` call with %j', async (addresses, end) => {
    const { scene, seeds, warnings } = start(addresses);
    expect(await scene.settled(Promise.allSettled([seeds.ready(20), seeds.ready(20)]))).toMatchObject([end, end]);
    expect(warnings).toEqual([]);
  });

  it.each([
    [['web'], []],
    [['silent', 'seed'], []],
    [['web', 'silent'], ['no-seed']],
    [['twin'], ['same-id']],
  ])('with seeds %j, reports %j if `ready()` is never called', async (addresses, codes) => {
    const { scene, warnings } = start(addresses);
    await scene.clock.run(10_100);
    expect(warnings.map(({ code }) => code)).toEqual(codes);
  });

  it('joins every seed except itself', async () => {
    const { scene, join } = start(['a', 'web', 'b']);
    await scene.clock.run(1);
    expect(join.mock.calls.map(([seeds]) => seeds)).toEqual([{ a: 'a' }, { b: 'b' }]);
  });

  it.each(['has left', 'was joined by another'])(
    'does not warn about a silent seed if the member %s',
    async (reason) => {
      const { scene, membership, warnings } = start(['silent']);
      const other = scene.start('other');
      onTestFinished(other.crash);
      await scene.settled(reason === 'has left' ? membership.leave() : other.membership.join(['web']));
      await scene.clock.run(10_100);
      expect(warnings).toEqual([]);
    },
  );

  it('validates every seed address', () => {
    expect(() => checkSeeds(['a:1', 'b:1', 'c'])).toThrow('seeds');
  });
});

it("a member joins peers that are added later to a seed's DNS name", async () => {
  const scene = new SeedScenario();
  const members = ['web', 'a', 'b'].map((name) => scene.start(name));
  for (const { crash } of members) onTestFinished(crash);
  const [{ membership }, records] = [members[0]!, ['web']];
  const transport = { id: 'web', identify: async (address: string) => address, resolverOf: () => async () => records };
  const seeds = new Seeds(membership, transport, ['peers:1'], { clock: scene.clock, random: () => 0.5 });
  expect(await scene.settled(seeds.ready(100))).toBe(true);
  for (const name of ['a', 'b']) {
    records.push(name);
    await scene.clock.run(21_000);
    expect(membership.member(name)?.state).toBe('alive');
  }
});

describe('a DNS seed with several addresses', () => {
  /** Only the address `seed` responds. */
  function start(records: readonly string[]) {
    const scene = new SeedScenario();
    const members = ['web', 'seed'].map((name) => scene.start(name));
    for (const { crash } of members) onTestFinished(crash);
    const identify = vi.fn(async (address: string) => {
      if (address !== 'seed') throw new Error('unreachable');
      await sleepInBackground(scene.clock, 10);
      return address;
    });
    const transport = { id: 'web', identify, resolverOf: () => async () => records };
    const platform = { clock: scene.clock, random: seededRandom(1) };
    return { scene, identify, seeds: new Seeds(members[0]!.membership, transport, ['peers:1'], platform) };
  }
  const dead = Array.from({ length: 40 }, (_, n) => `dead${n}`);

  it('is joined if one address fails before another responds', async () => {
    const { scene, seeds } = start(['dead', 'seed']);
    expect(await scene.settled(seeds.ready(400))).toBe(true);
  });

  it('is probed at 32 addresses at a time, and at the others in later attempts', async () => {
    const { scene, identify } = start(dead);
    await scene.clock.run(1);
    expect(identify).toHaveBeenCalledTimes(32);
    await scene.clock.run(9000);
    expect(new Set(identify.mock.calls.map(([address]) => address))).toEqual(new Set(dead));
  });
});

/** Joins a DNS seed whose record `alias` leads to the member `seed`, and lets a minute pass. */
async function refreshed(records: readonly string[]) {
  const scene = new SeedScenario();
  const [web, seed] = [scene.start('web'), scene.start('seed')];
  for (const { crash } of [web, seed]) onTestFinished(crash);
  const join = vi.spyOn(web.membership, 'join');
  const identify = async (address: string) => (address === 'alias' ? 'seed' : address);
  const transport = { id: 'web', identify, resolverOf: () => async () => records };
  const seeds = new Seeds(web.membership, transport, ['peers:1'], { clock: scene.clock, random: () => 0.5 });
  await scene.settled(seeds.ready(100));
  await scene.clock.run(65_000);
  return join;
}

it('a DNS seed does not join a live member again through its second address', async () => {
  expect(await refreshed(['seed', 'alias'])).toHaveBeenCalledOnce();
});
