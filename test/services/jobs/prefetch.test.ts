import { describe, expect, it, onTestFinished } from 'vitest';
import type { Job, JobLimits, WorkerOptions } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { sqliteAt } from './sql/fixtures.ts';
import { never, range, World } from './world.ts';

describe.each(['embedded', 'sqlite'])('prefetch on %s', (engine) => {
  /** Starts a worker with concurrency 2 and prefetch 3 on eight one-second jobs. */
  async function start(options: WorkerOptions = {}, { limits = {} as JobLimits, keys = 0, hangs = false } = {}) {
    const world = new World();
    const settings = { clock: world.clock, onError() {} };
    const jobs = engine === 'sqlite' ? sqlJobs({ ...settings, database: sqliteAt(world.clock) }) : memoryJobs(settings);
    onTestFinished(() => world.end(jobs.close(), 1000));
    const queue = jobs.queue<number>('q', { limits, timeoutMs: 2000 });
    const drafts = range(8).map((input) => ({ input, id: `${input}`, ...(keys > 0 && { key: `${input % keys}` }) }));
    await world.end(queue.addMany(drafts));
    const started: number[] = [];
    const handler = ({ input }: Job<number>) => (started.push(input), hangs && input < 2 ? never() : world.sleep(1000));
    const worker = queue.work(handler, { concurrency: 2, prefetch: 3, ...options });
    await world.run(100);
    return { world, queue, worker, started, counts: () => world.end(queue.counts(), 1) };
  }

  it('claims extra jobs, but runs no more than `concurrency`', async () => {
    const { worker, started, counts } = await start();
    expect([started, worker.status().running, (await counts()).running]).toEqual([[0, 1], 2, 5]);
  });

  it('renews the leases of prefetched jobs, and starts them in order', async () => {
    const { world, worker, started } = await start({ ttlMs: 600 });
    await world.run(5000, 50);
    expect(started).toEqual(range(8));
    expect(worker.status()).toMatchObject({ done: 8, lost: 0 });
  });

  it('releases prefetched jobs immediately on close, without using an attempt', async () => {
    const { world, queue, worker, started } = await start();
    void worker.close();
    await world.run(100);
    expect(await world.end(queue.get('3'))).toMatchObject({ state: 'waiting', attempts: 0 });
    await world.end(worker.close());
    expect(started).toEqual([0, 1]);
  });

  it('starts no prefetched job while the queue is paused', async () => {
    const { world, queue, started, counts } = await start();
    await world.end(queue.pause());
    await world.run(3000);
    expect([started, await counts()]).toMatchObject([[0, 1], { waiting: 6, running: 0 }]);
    await world.end(queue.resume());
    await world.run(4000);
    expect(started.toSorted()).toEqual(range(8));
  });

  it('never starts a prefetched job that was cancelled or removed', async () => {
    const { world, queue, started } = await start();
    await world.end(Promise.all([queue.cancel('2'), queue.remove('3')]));
    await world.run(100);
    expect(await world.end(queue.get('2'))).toMatchObject({ state: 'dead', attempts: 0 });
    await world.run(4000);
    expect(started).toEqual([0, 1, 4, 5, 6, 7]);
  });

  it('holds at most one job per key', async () => {
    const { world, started, counts } = await start({}, { keys: 3 });
    expect(await counts()).toMatchObject({ running: 3 });
    await world.run(6000);
    expect(started.filter((input) => input % 3 === 0)).toEqual([0, 3, 6]);
  });

  it('gives the slots of stuck handlers to prefetched jobs', async () => {
    const { world, worker } = await start({}, { keys: 8, hangs: true });
    await world.run(30_000);
    expect(worker.status().done).toBe(6);
  });

  const rate = { limit: 100, windowMs: 1000 };
  it.each([{ rate }, { keyRate: rate }, { concurrency: 4 }])('does not prefetch with the limits %j', async (limits) => {
    expect(await (await start({}, { limits })).counts()).toMatchObject({ running: 2 });
  });
});

it.each([-1, 0.5, 10_001])('a worker rejects a `prefetch` option of %d', (prefetch) => {
  const queue = new World().open().queue('q');
  expect(() => queue.work(() => {}, { prefetch })).toThrow('prefetch');
});
