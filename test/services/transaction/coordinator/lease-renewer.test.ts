import { expect, it, vi } from 'vitest';
import { saga } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

const never = () => new Promise<never>(() => {});

async function startThree(): Promise<Scene> {
  const scene = new Scene();
  const render = saga('render', (step) =>
    Promise.all([step('render', never), step.event('cancel').then(scene.logAction('cancel'))]),
  );
  const coordinator = scene.open([render]);
  for (const id of 'abc') await coordinator.start(render, id);
  await scene.clock.run(1500);
  return scene;
}

it('a coordinator keeps renewing leases while a claim request hangs', async () => {
  const scene = await startThree();
  scene.store.claim = never;
  await scene.clock.run(60_000);
  expect(await scene.store.count()).toMatchObject([{ open: 3, overdueMs: 0 }]);
});

it('a coordinator checks for the events of all running sagas with one store call per poll', async () => {
  const scene = await startThree();
  const woken = vi.spyOn(scene.store, 'woken');
  await scene.open([]).send('b', 'cancel');
  await scene.clock.run(3000);
  expect(woken.mock.calls.map(([waits]) => waits.length)).toEqual([1, 3, 3, 3]); // the wake, and three polls
  expect(scene.log).toEqual(['cancel']);
});
