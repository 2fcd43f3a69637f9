import { describe, expect, it } from 'vitest';
import { HOSTS, FleetChangeFixture } from './changes-setup.ts';

describe('a plan that restarts programs', () => {
  it('rolls out a new initial version one host at a time, even if an older client wrote it', async () => {
    const scene = new FleetChangeFixture();
    await scene.begin();
    const plan = { programs: { web: { command: ['web', 'old'], hosts: HOSTS } }, version: '2' };
    await scene.settled(scene.store.put('fleets/shop/plan', JSON.stringify(plan)));
    await scene.clock.run(60_000);
    expect([scene.starts, scene.fewestReady]).toEqual([['a old 2', 'b old 2', 'c old 2'], 2]);
  });

  it('becomes the rollback target once all hosts run it', async () => {
    const scene = new FleetChangeFixture({ rollout: { watchMs: 600_000 } });
    await scene.begin();
    await scene.plan('new');
    await scene.plan('bad');
    expect(scene.starts.slice(3)).toEqual(['a bad 1', 'a new 1']);
  });

  it('keeps a majority ready while an upgrade runs concurrently', async () => {
    const scene = new FleetChangeFixture({ rollout: { canaryMs: 0 } });
    await scene.begin();
    await scene.settled(scene.fleet.deploy('2'));
    await scene.clock.run(2000);
    await scene.plan('new');
    const runs = [...scene.runs.values()].map(({ options, version }) => `${options.command[1]} ${version}`);
    expect([runs, scene.fewestReady]).toEqual([['new 2', 'new 2', 'new 2'], 2]);
  });
});
