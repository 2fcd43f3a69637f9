import { describe, expect, it } from 'vitest';
import { RetryLaterError } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { range, World } from './world.ts';

/** A worker runs the first of ten slow jobs, and has prefetched the others. `remote` is another process's queue. */
async function setUp() {
  const world = new World();
  Object.assign(world, { engine: memoryJobs({ clock: world.clock }).engine });
  const [local, remote] = [world.open().queue<number>('q'), world.open().queue<number>('q')];
  await world.end(local.addMany(range(10).map((input) => ({ input, id: `${input}`, key: `${input}` }))));
  const started: number[] = [];
  local.work(({ input }) => (started.push(input), world.sleep(3000)), { prefetch: 50 });
  await world.run(10);
  expect(await world.end(local.counts(), 1)).toMatchObject({ running: 10 });
  return { world, started, local, remote };
}

describe.each(['local', 'remote'] as const)('on a %s queue,', (where) => {
  it.each([true, false])('`clear` removes prefetched jobs, but not the running job (paused: %s)', async (isPaused) => {
    const { world, started, [where]: queue } = await setUp();
    if (isPaused) await world.end(queue.pause(), 1);
    expect(await world.end(queue.clear(), 10)).toBe(9);
    await world.end(queue.resume());
    await world.run(10_000);
    expect([started, await world.end(queue.counts()), world.reports]).toMatchObject([[0], { done: 1 }, []]);
  });

  it('removing a prefetched job reports no failure', async () => {
    const { world, [where]: queue } = await setUp();
    expect(await world.end(queue.remove('5'))).toBe(1);
    await world.run(1000);
    expect(world.reports).toEqual([]);
  });
});

it('`cancel`, `pause` and `clear` reach the prefetched jobs of a local worker at once', async () => {
  const { local } = await setUp();
  await local.cancel('5');
  expect(await local.counts()).toMatchObject({ dead: 1, running: 9 });
  await local.pause();
  expect(await local.counts()).toMatchObject({ waiting: 8, running: 1 });
  expect(await local.clear()).toBe(8);
});

it('an idle worker gets the jobs that wait behind a slow job, in order and at their first attempt', async () => {
  const { world, remote } = await setUp();
  const taken: number[][] = [];
  remote.work(({ input, attempt }) => void taken.push([input, attempt]));
  await world.run(500);
  expect(taken).toEqual(range(9).map((index) => [index + 1, 1]));
});

it.each([new Error('down'), new RetryLaterError({ delayMs: 2000 })])(
  '`clear` keeps a job that runs in another process and then throws %s',
  async (error) => {
    const world = new World();
    const [local, remote] = [world.open().queue('q'), world.open().queue('q')];
    await world.end(local.add(1));
    local.work(() => world.sleep(500).then(() => Promise.reject(error)));
    await world.run(10);
    expect(await world.end(remote.clear(), 10)).toBe(0);
  },
);

it('the jobs of a key start in order behind a slow job, under a `keyConcurrency` above 1', async () => {
  const world = new World();
  Object.assign(world, { engine: memoryJobs({ clock: world.clock }).engine });
  const queue = world.open().queue<number>('q', { limits: { keyConcurrency: 3 } });
  await world.end(queue.addMany(range(3).map((input) => ({ input, key: 'k', priority: input }))));
  const started: number[] = [];
  queue.work(({ input }) => (started.push(input), world.sleep(500)), { prefetch: 50 });
  await world.run(2000);
  expect(started).toEqual([0, 1, 2]);
});

it('prefetching keeps the slots busy when a request takes 80 ms', async () => {
  const world = new World();
  const { engine } = memoryJobs({ clock: world.clock });
  const exchange = engine.exchange!.bind(engine);
  engine.exchange = (...args) => world.sleep(80).then(() => exchange(...args));
  Object.assign(world, { engine });
  const queue = world.open().queue<number>('q');
  await world.end(queue.addMany(range(700).map((input) => ({ input }))));
  const worker = queue.work(() => world.sleep(10), { concurrency: 2, prefetch: 50 });
  await world.run(3000);
  expect(worker.status().done).toBeGreaterThan(540);
});

describe('under a `keyConcurrency` above 1,', () => {
  /** Job 1 has no key. The other five share one, and the last of them has a higher priority. */
  async function setUpKey() {
    const world = new World();
    Object.assign(world, { engine: memoryJobs({ clock: world.clock }).engine });
    const open = () => world.open().queue<number>('q', { limits: { keyConcurrency: 4 } });
    const [local, remote] = [open(), open()];
    const jobs = range(6).map((input) => ({
      input,
      key: input === 1 ? undefined : 'k',
      priority: input === 5 ? 1 : 0,
    }));
    await world.end(local.addMany(jobs));
    const started: number[] = [];
    local.work(({ input }) => (started.push(input), world.sleep(3000)), { prefetch: 4 });
    await world.run(1000);
    return { world, started, remote };
  }

  it('only prefetched jobs with a key keep waiting behind a slow job, and no later job overtakes them', async () => {
    const { world, started, remote } = await setUpKey();
    expect(await world.end(remote.counts(), 1)).toMatchObject({ running: 4, waiting: 2 });
    await world.run(20_000);
    expect(started.filter((input) => input !== 1)).toEqual([0, 2, 3, 4, 5]);
  });

  it('`pause` and `clear` in another process remove the prefetched jobs', async () => {
    const { world, started, remote } = await setUpKey();
    await world.end(remote.pause(), 1);
    expect(await world.end(remote.clear(), 10)).toBe(5);
    await world.end(remote.resume());
    await world.run(10_000);
    expect(started).toEqual([0]);
  });
});

describe('`clear` while another process has claimed a job', () => {
  async function startClear(outcome: string) {
    const world = new World();
    const { engine } = memoryJobs({ clock: world.clock });
    const queue = Object.assign(world, { engine }).open().queue('q');
    const { id } = await world.end(queue.add(1));
    await engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 60_000, limits: {} });
    await engine.settle('q', [{ id, claim: 'c', type: 'renew', ttlMs: 60_000, outcome }]);
    const cleared = queue.clear();
    await world.run(150);
    return { world, engine, queue, id, cleared };
  }

  it('resolves after a second if the job keeps running', async () => {
    const { world, cleared } = await startClear('{}');
    await world.run(1000);
    expect(await Promise.race([cleared, Promise.resolve('pending')])).toBe(0);
  });

  it.each([
    ['with a new due time', '{}', false],
    ['after an earlier postponement', '{"putOffUntil":null}', true],
  ])('removes the job if it is requeued %s, and keeps a newer job', async (_, outcome, keepsRunAt) => {
    const { world, engine, queue, id, cleared } = await startClear(outcome);
    await world.end(queue.add(2), 1);
    await engine.settle('q', [{ id, claim: 'c', type: 'retry', delayMs: 0, isUncounted: true, keepsRunAt }]);
    expect(await world.end(cleared)).toBe(1);
    expect((await queue.list('waiting')).jobs).toMatchObject([{ input: 2 }]);
  });
});
