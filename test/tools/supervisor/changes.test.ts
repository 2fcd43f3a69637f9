import { describe, expect, it } from 'vitest';
import { Election } from '../../../src/entries/coordination.js';
import { Scene } from './changes-setup.js';

describe('a plan that restarts programs', () => {
  it('reaches one host after the other', async () => {
    const scene = new Scene({ rollout: { canaryMs: 0 } });
    await scene.begin();
    await scene.plan('new');
    expect([scene.starts, scene.fewestReady]).toEqual([['a new 1', 'b new 1', 'c new 1'], 2]);
    expect(await scene.change()).toMatchObject({ to: '1', phase: 'done' });
    expect((await scene.settled(scene.store.get('fleets/shop/versions')))?.text).not.toContain('old');
  });

  it('is undone when the canary does not get ready, and is tried again only when it is set again', async () => {
    const scene = new Scene();
    await scene.begin();
    await scene.plan('bad');
    expect([scene.starts, scene.errors]).toMatchObject([['a bad 1', 'a old 1'], [{ code: 'change-undone' }]]);
    await scene.plan('bad');
    await scene.plan('old');
    expect([scene.starts.length, scene.fewestReady]).toEqual([4, 2]);
    expect(await scene.change()).toMatchObject({ phase: 'done' });
  });

  it('asks the gate with the version that runs, and is undone when that says bad', async () => {
    const asked = new Set<string>();
    const scene = new Scene({ gate: (version) => (asked.add(version), 'bad') });
    await scene.begin('old');
    await scene.plan('new', 60_000, {}, '7');
    expect([scene.starts, [...asked]]).toEqual([['a new 7', 'a old 1'], ['7']]);
  });

  it('takes the place of one that is under way, and goes back to what all have run', async () => {
    const scene = new Scene();
    await scene.begin();
    await scene.plan('new', 3000);
    await scene.plan('bad');
    expect(scene.starts).toEqual(['a new 1', 'a bad 1', 'a old 1']);
  });

  it('repairs all at once when none is ready', async () => {
    const scene = new Scene();
    await scene.begin('bad');
    await scene.plan('new', 500);
    expect(scene.starts).toHaveLength(3);
  });

  it('waits while the majority has none to spare, and can be aborted', async () => {
    const scene = new Scene();
    const members = await scene.begin();
    await scene.settled(members[2]!.close());
    await scene.plan('new');
    expect([scene.starts, (await scene.change())?.waitsFor]).toEqual([[], expect.stringContaining('c/web')]);
    await scene.settled(scene.fleet.abort());
    await scene.clock.run(60_000);
    expect([scene.starts, (await scene.change())?.phase]).toEqual([[], 'reverted']);
  });
});

it('a plan that needs no restart holds at once', async () => {
  const scene = new Scene();
  await scene.begin();
  const more = { stopMs: 5, restart: 'transient', ready: 'message' } as const;
  await scene.plan('old', 500, more);
  expect([scene.starts, await scene.change()]).toEqual([[], null]);
  expect([...scene.runs.values()]).toMatchObject(Array(3).fill({ options: more }));
});

it('a damaged plan is not quoted, and can be replaced', async () => {
  const scene = new Scene();
  await scene.settled(scene.store.put('fleets/shop/plan', '{"PASSWORD":hunter2}'));
  const error = await scene.rejection(scene.fleet.status());
  expect(error).toMatchObject({ code: 'state-damaged', message: expect.not.stringContaining('hunter2') });
  await scene.begin();
  expect(scene.runs.size).toBe(3);
});

it('a newer agent carries out a change while the controller is too old for it', async () => {
  const scene = new Scene({ rollout: { canaryMs: 0 } });
  const grant = await scene.settled(new Election(scene.store, 'fleet-shop', { owner: 'a' }).campaign());
  const old = { programs: [{ name: 'web', state: 'ready', version: '1', ends: 0 }], controls: {} };
  await scene.settled(scene.store.put('fleets/shop/hosts/a', JSON.stringify(old)));
  await scene.begin('old', ['b', 'c']);
  await scene.plan('new', 6000);
  expect([scene.starts, (await scene.change())?.phase]).toEqual([['b new 1', 'c new 1'], 'done']);
  await scene.settled(grant.release());
});
