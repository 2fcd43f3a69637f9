import { describe, expect, it, vi } from 'vitest';
import { Fence } from '../../../src/entries/coordination.ts';
import { RetryLaterError, type Job, type JobEngine, type Queue } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { freezableClock } from './faults.ts';
import { unavailable, never, range, World } from './world.ts';

type Exchange = NonNullable<JobEngine['exchange']>;

/** A `World` that uses the embedded engine, which implements all optional methods. */
class EmbeddedWorld extends World {
  override readonly engine = memoryJobs({ clock: this.clock }).engine as Required<JobEngine>;
}

const SAME_KEY_JOBS = ['a', 'b', 'c'].map((id) => ({ id, input: 1, key: 'k' }));

it('`RetryLaterError` delays a job without using an attempt or reporting an error', async () => {
  const world = new EmbeddedWorld();
  const starts: string[] = [];
  const queue = world.open().queue('q', { maxAttempts: 1 });
  await queue.addMany(SAME_KEY_JOBS);
  queue.work(({ id, attempt }) => {
    if (starts.push(`${id}${attempt} ${world.clock.now()}`) < 3) throw new RetryLaterError({ delayMs: 300 });
  });
  await world.run(700, 100);
  expect(starts).toEqual(['a1 0', 'a1 300', 'a1 600', 'b1 600', 'c1 600']);
  expect(world.reports).toEqual([]);
});

it('`RetryLaterError` rejects a timestamp as `delayMs`', () => {
  expect(() => new RetryLaterError({ delayMs: Date.UTC(2027, 0) })).toThrow('subtract');
});

it('jobs with the same key carry increasing tokens that a `Fence` can check', async () => {
  const world = new EmbeddedWorld();
  const seen: Job[] = [];
  const queue = world.open().queue('q');
  await queue.addMany(SAME_KEY_JOBS);
  queue.work((job) => seen.push(job));
  await world.run();
  const fence = new Fence();
  for (const job of seen) fence.check(JSON.parse(JSON.stringify(job)) as Job);
  expect(() => fence.check(seen[1]!)).toThrow('too old');
  expect(() => fence.check({ ...seen[2]!, queue: 'other' })).toThrow('cannot be compared');
});

it('copies and proxies of a job share its abort signal', async () => {
  const world = new EmbeddedWorld();
  const seen: Job[] = [];
  const queue = world.open().queue('q');
  await queue.addMany(SAME_KEY_JOBS);
  queue.work((job) => seen.push(job, { ...job }, new Proxy(job, {}), Object.create(job) as Job));
  await world.run();
  const signals = seen.map(({ signal }) => signal);
  expect(signals.map((signal) => signals.indexOf(signal))).toEqual([0, 0, 0, 0, 4, 4, 4, 4, 8, 8, 8, 8]);
});

describe('an expired lease', () => {
  it.each([
    ['never reads its signal', () => {}, () => {}, 'done'],
    ['reads its signal only after the next renewal', () => {}, (job: Job) => job.signal, 'done'],
    ['reads its signal at the start', (job: Job) => job.signal, () => {}, 'dead'],
  ])(
    'fails the job only if the handler has already read `job.signal` (the handler %s)',
    async (_, before, after, state) => {
      const world = new EmbeddedWorld();
      const exchange: Exchange = (...all) =>
        world.clock.now() < 2500 ? Promise.reject(unavailable()) : world.engine.exchange(all[0], all[1], all[2]);
      const queue = world.open({ exchange }).queue('q', { maxAttempts: 1 });
      await queue.add(1, { id: 'a' });
      queue.work((job) => (before(job), world.sleep(4000).then(() => void after(job))), { ttlMs: 1000 });
      await world.run(5000);
      expect(await queue.get('a')).toMatchObject({ state });
    },
  );

  it('is renewed after an event loop stall, without aborting or reclaiming the job', async () => {
    const world = new EmbeddedWorld();
    const clock = freezableClock(world.clock);
    const exchange: Exchange = (queue, all, claim) =>
      world.sleep(200).then(() => world.engine.exchange(queue, all, claim));
    const queue = world.open({ exchange }, { clock }).queue('q');
    await queue.add(1, { id: 'a' });
    queue.work(({ signal }) => world.sleep(4000, signal), { ttlMs: 1500, concurrency: 3 });
    await world.run();
    clock.freeze(2000);
    await world.run(5000);
    expect(await queue.get('a')).toMatchObject({ state: 'done', attempts: 1 });
  });
});

it("a worker lets a lost job's handler clean up before starting the next job with that key", async () => {
  const world = new EmbeddedWorld();
  const queue = world.open().queue('q');
  await queue.addMany(SAME_KEY_JOBS);
  queue.work(
    ({ id, signal }) => (id === 'a' ? world.sleep(Infinity, signal).then(() => world.sleep(500)) : world.clock.now()),
    { concurrency: 3 },
  );
  await world.run();
  await queue.pause();
  await world.engine.remove('q', ['a']);
  await world.run();
  await queue.resume();
  await world.run(1000, 100);
  expect(await queue.result('b')).toBe(500);
});

describe('a stuck handler', () => {
  it('does not leave the worker with an extra concurrency slot after finally returning', async () => {
    const world = new EmbeddedWorld();
    const queue = world.open().queue('q', { timeoutMs: 100, maxAttempts: 1 });
    await queue.add(1, { key: 'k' });
    const worker = queue.work(() => world.sleep(2000), { concurrency: 1 });
    await world.run(2100, 100);
    await queue.addMany(range(3).map((input) => ({ input })));
    await world.run(50);
    expect(worker.status()).toMatchObject({ dead: 1, running: 1 });
  });

  it('blocks its key for one lease period after its worker closes', async () => {
    const world = new EmbeddedWorld();
    const queue = world.open().queue('q');
    await queue.addMany([...SAME_KEY_JOBS, { id: 'free', input: 1 }]);
    const worker = queue.work(never, { drainMs: 0, concurrency: 2 });
    await world.run();
    await world.end(worker.close());
    expect((await queue.get('a'))!.runAt! - (await queue.get('free'))!.runAt!).toBe(15_000);
  });

  it('frees its queue concurrency slot after one lease period if the job has a key', async () => {
    const world = new EmbeddedWorld();
    const starts: string[] = [];
    const queue = world.open().queue('q', { timeoutMs: 200, limits: { concurrency: 1 } });
    await queue.addMany([...SAME_KEY_JOBS, ...['x', 'y', 'z'].map((id) => ({ id, input: 1, key: id }))]);
    queue.work(({ id }) => (starts.push(`${id} ${world.clock.now()}`) === 1 ? never() : world.sleep(100)), {
      ttlMs: 2000,
      concurrency: 3,
    });
    await world.run(5000, 100);
    expect(starts).toEqual(['a 0', 'x 3200', 'y 3300', 'z 3400']);
  });

  it('does not let the queue exceed its concurrency limit after the job is removed', async () => {
    const world = new EmbeddedWorld();
    const clock = freezableClock(world.clock);
    const starts: string[] = [];
    // Without notifications, the worker learns of the loss only from the renewal just before its next claim.
    const queue = world
      .open({ watchControl: () => () => {} }, { clock })
      .queue('q', { timeoutMs: 200, limits: { concurrency: 1 } });
    await queue.addMany(SAME_KEY_JOBS);
    await queue.add(1, { id: 'x', delayMs: 3500 });
    queue.work(({ id }) => (starts.push(id), never()), { ttlMs: 600, concurrency: 3 });
    await world.run(3000, 100);
    clock.freeze(1050);
    await world.run(1000, 100);
    await world.engine.remove('q', ['a']);
    await world.run(100);
    expect(starts).toEqual(['a', 'x']);
  });

  it('frees its queue concurrency slot after one lease period if the job has no key', async () => {
    const world = new EmbeddedWorld();
    const queue = world.open().queue('q', { timeoutMs: 100, maxAttempts: 1, limits: { concurrency: 1 } });
    await queue.addMany(['a', 'b'].map((id) => ({ id, input: 1 })));
    queue.work(({ id }) => (id === 'a' ? never() : world.clock.now()), { ttlMs: 2000 });
    await world.run(4000, 100);
    expect(await queue.result('b')).toBe(3100);
  });
});

describe('a cancelled job', () => {
  it.each([
    ['dead', 'cancelled', { dead: 1, lost: 0 }],
    ['removed', 'lease-lost', { dead: 0, lost: 1 }],
  ] as const)(
    'is aborted immediately, but blocks its key until its handler returns: %s',
    async (mode, code, counts) => {
      const world = new EmbeddedWorld();
      const seen: Job[] = [];
      const queue = world.open().queue('q');
      await queue.addMany(SAME_KEY_JOBS);
      const worker = queue.work((job) => seen.push(job) === 1 && world.sleep(3000), { concurrency: 3, ttlMs: 1000 });
      await world.run();
      await world.engine.cancel('q', ['a'], mode);
      await world.run();
      await expect(seen[0]!.checkpoint(1)).rejects.toMatchObject({ code });
      await world.run(2900);
      expect(seen).toHaveLength(1);
      await world.run(200);
      expect(worker.status()).toMatchObject({ done: 2, ...counts });
    },
  );

  it('notifies its worker without waiting for a lease renewal', async () => {
    const world = new EmbeddedWorld();
    const queue = world.open().queue('q');
    await queue.addMany(SAME_KEY_JOBS);
    queue.work(({ signal }) => world.sleep(Infinity, signal));
    await world.run();
    for (const { id } of SAME_KEY_JOBS) await world.engine.cancel('q', [id], 'dead').then(() => world.run());
    expect(await queue.counts()).toMatchObject({ dead: 3 });
    expect(world.reports).toEqual([]);
  });

  it('does not start again after its worker died', async () => {
    const world = new EmbeddedWorld();
    const ids: string[] = [];
    const queue = world.open().queue('q');
    await queue.addMany(SAME_KEY_JOBS);
    await world.engine.claim('q', { id: 'gone', isRepeat: false, maxJobs: 1, ttlMs: 100, limits: {} });
    await world.engine.cancel('q', ['a'], 'dead');
    queue.work(({ id }) => ids.push(id));
    await world.run(200);
    expect(ids).toEqual(['b', 'c']);
  });
});

describe('settling a job', () => {
  async function work(fails: boolean) {
    const world = new EmbeddedWorld();
    const claim = vi.fn<JobEngine['claim']>((queue, claim) => world.engine.claim(queue, claim));
    const exchange = vi.fn<Exchange>(async (queue, all, claim) => {
      const answer = await world.engine.exchange(queue, all, claim);
      return fails && claim !== null ? Promise.reject(unavailable()) : answer;
    });
    const clock = { ...freezableClock(world.clock), soon: (run: () => void) => void setImmediate(run) };
    const queue = world
      .open({ claim, exchange, watch: () => () => {}, watchControl: () => () => {} }, { clock })
      .queue('q');
    await queue.addMany(range(8).map((input) => ({ input })));
    const worker = queue.work(() => {}, { concurrency: 3 });
    await world.run(1000);
    expect(worker.status()).toMatchObject({ done: 8, lost: 0 });
    return { claims: claim.mock.calls, exchanges: exchange.mock.calls };
  }

  it('shares one request with the next claim', async () => {
    const { claims, exchanges } = await work(false);
    expect(claims).toHaveLength(1);
    expect(exchanges.map(([, all, claim]) => `${all.length} ${claim?.maxJobs}`)).toEqual(['3 3', '3 3', '2 3']);
  });

  it('retries the piggybacked claim separately after a lost response', async () => {
    const { claims, exchanges } = await work(true);
    expect(claims[1]![1]).toEqual({ ...exchanges[0]![2], isRepeat: true });
  });
});

describe('on an engine that claims in parallel with settlements', () => {
  /** Starts a worker whose results are never stored, and returns how many of 200 jobs it has run. */
  async function countRuns(concurrency: number, firstJobOf: (queue: Queue) => object = () => ({})) {
    const world = new EmbeddedWorld();
    const overrides = { exchange: never, claimsInParallel: () => true };
    const queue = world.open(overrides).queue('q');
    await queue.addMany(range(200).map((input) => ({ input, ...(input === 0 && firstJobOf(queue)) })));
    let runs = 0;
    queue.work(() => void runs++, { concurrency });
    await world.run(100);
    return runs;
  }

  it('a worker runs one more batch of a backlog while the previous results are being stored', async () => {
    expect(await countRuns(32)).toBe(64);
  });

  it('a small claim waits for the previous results', async () => {
    expect(await countRuns(31)).toBe(31);
  });

  it.each([
    ['a key', () => ({ key: 'k' })],
    ['a parent', (queue: Queue) => ({ children: [queue.child(0)] })],
  ])('a claim waits for the result of a job with %s', async (_, first) => {
    expect(await countRuns(32, first)).toBe(32);
  });
});

it.each([
  [{ timeoutMs: 1000, maxStuckMs: 3000 }, 5000],
  [{ timeoutMs: 100_000 }, 1_101_000],
])('with %j, a stuck job is retried after %i ms, without waiting for a lease', async (options, ms) => {
  const world = new EmbeddedWorld();
  const queue = world.open().queue('q', { ...options, backoffMs: 0 });
  await queue.add(1, { id: 'a', key: 'k' });
  queue.work(({ attempt }) => (attempt === 1 ? never() : world.clock.now()), { ttlMs: 3_600_000 });
  await world.run(ms + 100, ms);
  expect(await queue.get('a')).toMatchObject({ result: ms });
});

it('a job with a key is due again at once if its handler stops when the closing worker aborts it', async () => {
  const world = new EmbeddedWorld();
  const queue = world.open().queue('q');
  await queue.addMany(SAME_KEY_JOBS);
  const worker = queue.work(({ signal }) => world.sleep(Infinity, signal), { drainMs: 0 });
  await world.run();
  await world.end(worker.close());
  expect((await queue.get('a'))!.runAt).toBeLessThanOrEqual(world.clock.wall());
});
