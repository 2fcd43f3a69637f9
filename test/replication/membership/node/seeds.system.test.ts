import { describe, expect, it } from 'vitest';
import { SeedScenario } from './seeds-setup.ts';

describe('a member whose seed is gone', () => {
  it.each([
    ['seed', 500],
    ['another', 500],
    ['seed', 600_000],
  ])('finds %s at the seed address within 3 s if alone, after a downtime of %d ms', async (name, downMs) => {
    const scene = new SeedScenario();
    const seed = scene.startSeed();
    const web = await scene.startWeb();
    await scene.settled(seed.membership.leave());
    await seed.crash();
    await scene.clock.run(downMs);
    scene.startSeed(name);
    await scene.clock.run(3000);
    expect(web.member(name)?.state).toBe('alive');
  });

  it('polls the seed promptly once its last peer leaves', async () => {
    const scene = new SeedScenario();
    const seed = scene.startSeed();
    const web = await scene.startWeb();
    const other = scene.start('other');
    await scene.settled(other.membership.join(['seed']));
    await seed.crash();
    await scene.clock.run(300_000);
    const { looks } = scene;
    await scene.until(() => scene.looks > looks); // the next backoff is long
    await scene.clock.run(1100);
    await scene.settled(other.membership.leave());
    scene.startSeed();
    await scene.clock.run(3000);
    expect(web.member('seed')?.state).toBe('alive');
  });

  it('polls the seed rarely while it has other peers', async () => {
    const scene = new SeedScenario();
    const seed = scene.startSeed();
    await scene.startWeb();
    await scene.settled(scene.start('other').membership.join(['seed']));
    await seed.crash();
    await scene.clock.run(600_000);
    expect(scene.looks).toBeLessThan(25);
  });
});
