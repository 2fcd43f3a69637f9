import { expect, it } from 'vitest';
import type { JobEngine } from '../../../src/entries/jobs.ts';
import { range, World } from './world.ts';

it('applies a large `maxCount` after a hundredth of it has finished, or after a minute', async () => {
  const world = new World();
  let checks = 0;
  const sweep: JobEngine['sweep'] = async (_, { maxCount }) => ((checks += Number(maxCount === 10_000)), 0);
  const queue = world.open({ sweep }).queue('mails', { keep: { done: { maxCount: 10_000 } } });
  queue.work(() => {}, { concurrency: 100 });
  const finish = async (count: number): Promise<void> => {
    await world.end(queue.addMany(range(count).map((input) => ({ input }))));
    await world.run(2000);
  };
  for (const count of [1, 1, 1]) await finish(count);
  expect(checks).toBe(1);
  await finish(100);
  expect(checks).toBe(2);
  await finish(1);
  await world.run(300_000);
  expect(checks).toBe(3);
});

it('applies a `maxCount` below the default at every sweep', async () => {
  const world = new World();
  const queue = world.open().queue('mails', { keep: { done: { maxAgeMs: 86_400_000, maxCount: 200 } } });
  queue.work(() => {}, { concurrency: 100 });
  for (const count of [200, 1]) {
    await world.end(queue.addMany(range(count).map((input) => ({ input }))));
    await world.run(3000);
  }
  expect(await world.end(queue.counts())).toMatchObject({ done: 200 });
});

it('remembers the id of a done job after more than 10,000 later jobs', async () => {
  const world = new World();
  const queue = world.open().queue('mails');
  queue.work(() => {}, { concurrency: 1000 });
  await world.end(queue.add(0, { id: 'event' }));
  await world.end(queue.addMany(range(10_200).map((input) => ({ input }))));
  await world.run(120_000);
  expect(await world.end(queue.get('event'))).toMatchObject({ state: 'done' });
});
