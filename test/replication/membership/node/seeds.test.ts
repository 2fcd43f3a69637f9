import { describe, expect, it, onTestFinished } from 'vitest';
import { pauseInBackground } from '../../../../src/base/waiting/index.js';
import { Seeds } from '../../../../src/replication/membership/node/seeds.js';
import { catchWarnings } from '../../../warnings.js';
import { Scene } from './seeds-setup.js';

describe('a member whose seed is gone', () => {
  it.each([
    ['seed', 500],
    ['another', 500],
    ['seed', 600_000],
  ])('is alone, and finds %s there within 3 s when it starts %d ms later', async (name, downMs) => {
    const scene = new Scene();
    const seed = scene.startSeed();
    const web = await scene.startWeb();
    await scene.settled(seed.membership.leave());
    await seed.crash();
    await scene.clock.run(downMs);
    scene.startSeed(name);
    await scene.clock.run(3000);
    expect(web.member(name)?.state).toBe('alive');
  });

  it('stays out of the group when it has left, though the seed comes back', async () => {
    const scene = new Scene();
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
])('reports once that no seed answers, unless ready says so (%s)', async (asks, expected) => {
  const [scene, warnings] = [new Scene(), catchWarnings()];
  const { membership, crash } = scene.start('web');
  onTestFinished(crash);
  const platform = { clock: scene.clock, random: () => 0.5 };
  const seeds = new Seeds(membership, { id: 'web', identify: () => new Promise(() => {}) }, ['seed:1'], platform);
  if (asks) await scene.settled(seeds.ready(100));
  await scene.settled(pauseInBackground(scene.clock, 30_000));
  expect(warnings).toMatchObject(expected);
});

it('a member looks soon for a seed that goes again, however long that was away before', async () => {
  const scene = new Scene();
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
