import { expect, it } from 'vitest';
import { z } from 'zod';
import { range, World } from './world.ts';

it.each([
  ['without options', {}],
  ['with only a schema', { input: z.number() }],
])('the worker of a queue %s obeys the limits of a later definition', async (_, options) => {
  const world = new World();
  const jobs = world.open();
  const queue = jobs.queue('q', options);
  jobs.queue('q', { limits: { concurrency: 1 } });
  await world.end(queue.addMany(range(8).map((input) => ({ input }))));
  const worker = queue.work(() => world.sleep(10_000), { concurrency: 8 });
  await world.run(1000);
  expect(worker.status().running).toBe(1);
});

it.each([
  ['the `maxJobs` of the definition', {}, 1],
  ['its own `maxJobs`', { maxJobs: 2 }, 2],
])('a queue without options for workers uses %s', async (_, options, limit) => {
  const world = new World();
  const jobs = world.open();
  jobs.queue('q', { maxAttempts: 1, maxJobs: 1 });
  const queue = jobs.queue('q', options);
  for (const input of range(limit)) await world.end(queue.add(input));
  await expect(world.end(queue.add(0))).rejects.toMatchObject({ code: 'queue-full' });
});

it('a queue without options uses a `maxJobs` that was given alone', async () => {
  const world = new World();
  const jobs = world.open();
  await world.end(jobs.queue('q', { maxJobs: 1 }).add(0));
  await expect(world.end(jobs.queue('q').add(0))).rejects.toMatchObject({ code: 'queue-full' });
});

it('a queue does not take the schema of another definition', async () => {
  const world = new World();
  const jobs = world.open();
  jobs.queue('q', { maxAttempts: 1, input: z.string().transform(Number) });
  const queue = jobs.queue<string>('q');
  queue.work(({ input }) => input);
  expect(await world.end(queue.result((await world.end(queue.add('1'))).id))).toBe('1');
});

it('a queue without options follows the last of two definitions', async () => {
  const world = new World();
  const jobs = world.open();
  const queue = jobs.queue('q');
  for (const concurrency of [1, 3]) jobs.queue('q', { limits: { concurrency } });
  await world.end(queue.addMany(range(8).map((input) => ({ input }))));
  const worker = queue.work(() => world.sleep(10_000), { concurrency: 8 });
  await world.run(1000);
  expect(worker.status().running).toBe(3);
});
