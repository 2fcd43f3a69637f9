import { describe, expect, it } from 'vitest';
import { FleetChangeFixture } from './changes-setup.ts';

describe('a plan that restarts programs', () => {
  it('is applied one host at a time', async () => {
    const scene = new FleetChangeFixture({ rollout: { canaryMs: 0 } });
    await scene.begin();
    await scene.plan('new');
    expect([scene.starts, scene.fewestReady]).toEqual([['a new 1', 'b new 1', 'c new 1'], 2]);
    expect(await scene.change()).toMatchObject({ to: '1', phase: 'done' });
    expect((await scene.settled(scene.store.get('fleets/shop/versions')))?.text).not.toContain('old');
  });

  it('is applied to all hosts at once when no host is ready', async () => {
    const scene = new FleetChangeFixture();
    await scene.begin('bad');
    await scene.plan('new', 500);
    expect(scene.starts).toHaveLength(3);
  });
});

it('a plan that needs no restart takes effect immediately', async () => {
  const scene = new FleetChangeFixture();
  await scene.begin();
  const more = { stopMs: 5, restart: 'transient', ready: 'message' } as const;
  await scene.plan('old', 500, more);
  expect([scene.starts, await scene.change()]).toEqual([[], null]);
  expect([...scene.runs.values()]).toMatchObject(Array(3).fill({ options: more }));
});

it('a corrupt plan is not echoed in the error, and can be replaced', async () => {
  const scene = new FleetChangeFixture();
  await scene.settled(scene.store.put('fleets/shop/plan', '{"PASSWORD":hunter2}'));
  const error = await scene.rejection(scene.fleet.status());
  expect(error).toMatchObject({ code: 'state-damaged', message: expect.not.stringContaining('hunter2') });
  await scene.begin();
  expect(scene.runs.size).toBe(3);
});
