import { expect, it } from 'vitest';
import type { JobEngine, Retention } from '../../../src/entries/jobs.ts';
import { range, World } from './world.ts';

const DAY = 86_400_000;

it('applies a large `maxCount` after a hundredth of it has finished, or after a minute', async () => {
  const world = new World();
  let checks = 0;
  const sweep: JobEngine['sweep'] = async (_, { maxCount }) => ((checks += Number(maxCount === 10_000)), 0);
  const queue = world.open({ sweep }).queue('mails');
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
  const queue = world.open().queue('mails', { keep: { done: { maxAgeMs: DAY, maxCount: 200 } } });
  queue.work(() => {}, { concurrency: 100 });
  for (const count of [200, 1]) {
    await world.end(queue.addMany(range(count).map((input) => ({ input }))));
    await world.run(3000);
  }
  expect(await world.end(queue.counts())).toMatchObject({ done: 200 });
});

it.each<[Retention, string | undefined]>([
  [{ maxAgeMs: 7 * DAY }, 'keep.done.maxCount of 10000'],
  [{ maxCount: 50 }, 'keep.done.maxAgeMs of 86400000'],
  [{ maxAgeMs: DAY, maxCount: 10_000 }, undefined],
  [{}, undefined],
])('warns once if a limit that %j leaves out removes jobs', async (done, limit) => {
  const world = new World();
  const lines: unknown[] = [];
  const sweep: JobEngine['sweep'] = async (_, { state, maxAgeMs, maxCount }) =>
    Number(state === 'done' && (maxCount === 10_000 || maxAgeMs === DAY));
  const jobs = world.open({ sweep }, { log: (...line: unknown[]) => void lines.push(JSON.stringify(line)) });
  jobs.queue('mails', { keep: { done } }).work(() => {});
  await world.run(700_000);
  expect(lines).toEqual(limit === undefined ? [] : [expect.stringContaining(limit)]);
});
