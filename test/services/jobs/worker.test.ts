import { describe, expect, it, vi } from 'vitest';
import { workOf } from '../../../src/core/waiting/work.ts';
import { ClosedError } from '../../../src/entries/core.ts';
import { FinalError, type Job, type JobEngine } from '../../../src/entries/jobs.ts';
import { freezableClock } from './faults.ts';
import { unavailable, never, range, World } from './world.ts';

const reasonOf = ({ signal }: Job) => signal.reason as { code: string; message: string } | undefined;

/** Creates a handler that records its jobs, and runs for `ms` or until it is aborted. */
function sleepingHandler(world: World, ms = Infinity) {
  const seen: Job[] = [];
  return { seen, handler: (job: Job) => (seen.push(job), world.sleep(ms, job.signal)) };
}

describe('a worker claiming jobs', () => {
  it('starts a job as soon as it is added or due, without polling', async () => {
    const [world, starts] = [new World(), [] as unknown[]];
    const claim = vi.fn<JobEngine['claim']>((queue, claim) => world.model.claim(queue, claim));
    world
      .open({ claim })
      .queue('q')
      .work(({ input }) => void starts.push([input, world.clock.now()]));
    await world.run(4000);
    expect(claim.mock.calls.length).toBeLessThanOrEqual(2);
    const runAt = new Date(world.clock.wall() + 700);
    await world
      .open()
      .queue('q')
      .addMany([
        { input: 'at', runAt },
        { input: 'delay', delayMs: 300 },
        { input: 'now' },
        { input: 'first', priority: 1 },
      ]);
    await world.run(1000, 100);
    expect(starts).toEqual([
      ['first', 4000],
      ['now', 4000],
      ['delay', 4300],
      ['at', 4700],
    ]);
  });

  it('polls if the engine does not support wake-ups', async () => {
    const [world, handler] = [new World(), vi.fn()];
    const queue = world.open({ watch: () => () => {}, caps: { ...world.model.caps, wakes: false } }).queue('q');
    queue.work(handler);
    await world.run();
    await queue.add(1);
    await world.run(250);
    expect(handler).toHaveBeenCalledOnce();
  });

  it('backs off between empty claims', async () => {
    const world = new World();
    const claim = vi.fn(async () => ({ jobs: [], nextInMs: claim.mock.calls.length < 1000 ? 0 : null }));
    world
      .open({ claim })
      .queue('q')
      .work(() => {});
    await world.run(10);
    expect(claim.mock.calls.length).toBeLessThan(20);
  });

  it('claims only as many jobs as it can run, even when many become due together', async () => {
    const world = new World();
    const [queue, { seen, handler }] = [world.open().queue('q'), sleepingHandler(world, 1000)];
    await queue.addMany(range(300).map((input) => ({ input, delayMs: 100 })));
    const worker = queue.work(handler, { concurrency: 3 });
    await world.run(1500);
    expect(await queue.counts()).toMatchObject({ running: 3, done: 3, waiting: 294 });
    expect(worker.status()).toEqual({ state: 'working', running: 3, done: 3, retried: 0, dead: 0, lost: 0 });
    expect(seen.map(({ input }) => input)).toEqual(range(6));
  });

  it('claims at most 1,000 jobs at a time, and stops claiming while results are unsaved', async () => {
    const world = new World();
    const claim = vi.fn<JobEngine['claim']>((queue, claim) => world.model.claim(queue, claim));
    world
      .open({ claim })
      .queue('other')
      .work(() => {}, { concurrency: 1001 });
    const queue = world.open({ settle: never }).queue('q');
    await queue.addMany(range(10).map((input) => ({ input })));
    queue.work(() => {}, { concurrency: 2 });
    await world.run(1000);
    expect(claim.mock.calls[0]![1].maxJobs).toBe(1000);
    expect(await queue.counts()).toMatchObject({ running: 4 });
  });

  it('keeps per-key order across workers and retries, without a hot key starving others', async () => {
    const [world, starts] = [new World(), [] as unknown[]];
    const queue = world.open().queue('q', { backoffMs: 10 });
    await queue.addMany([...range(20).map((input) => ({ input, key: 'hot' })), { input: 'cold', key: 'cold' }]);
    for (const _ of range(2)) {
      world
        .open()
        .queue('q', { backoffMs: 10 })
        .work(async ({ input, attempt }) => {
          starts.push(input);
          await world.sleep(10);
          if (input === 1 && attempt === 1) throw new Error('once');
        });
    }
    await world.run(500);
    expect(starts).toEqual([0, 'cold', 1, ...range(20).slice(1)]);
  });

  it.each([
    [{ concurrency: 3 }, 3],
    [{ rate: { limit: 2, windowMs: 60_000 } }, 2],
    [{ keyConcurrency: 2 }, 4],
    [{ keyConcurrency: 9, keyRate: { limit: 3, windowMs: 60_000 } }, 6],
  ])('enforces the limits %j across workers', async (limits, count) => {
    const world = new World();
    const { seen, handler } = sleepingHandler(world);
    await world
      .open()
      .queue('q')
      .addMany(range(20).map((input) => ({ input, key: String(input % (count === 3 ? 20 : 2)) })));
    for (const _ of range(3))
      world
        .open()
        .queue('q', { limits })
        .work(handler, { concurrency: 2 + Number(count > 4), drainMs: 0 });
    await world.run(1000);
    expect(seen).toHaveLength(count);
  });
});

describe('worker failure handling', () => {
  it('retries with exponential backoff, then dead-letters the job for a manual retry', async () => {
    const [world, starts] = [new World(), [] as number[]];
    const queue = world.open({}, { random: () => 0 }).queue('q', { maxAttempts: 4, maxBackoffMs: 3000 });
    await queue.add({ to: 'ann' }, { id: 'a' });
    const worker = queue.work(({ attempt, token }) => {
      if (token > 4) return attempt;
      starts.push(world.clock.now());
      throw Object.assign(new RangeError('refused', { cause: new Error('no mailbox') }), { code: 'E550' });
    });
    await world.run(5000, 100);
    expect(starts).toEqual([0, 500, 1500, 3000]);
    const error = {
      name: 'RangeError',
      code: 'E550',
      message: 'refused: no mailbox',
      stack: expect.stringContaining('worker.test'),
    };
    expect((await queue.list('dead')).jobs).toMatchObject([{ id: 'a', input: { to: 'ann' }, attempts: 4, error }]);
    await expect(queue.result('a')).rejects.toMatchObject({ code: 'job-failed', cause: error });
    expect(world.reports).toMatchObject(
      range(4).map((at) => ({ queue: 'q', id: 'a', attempt: at + 1, isDead: at === 3 })),
    );
    expect(worker.status()).toMatchObject({ retried: 3, dead: 1 });
    expect(await queue.retry(['a', 'nobody'])).toBe(1);
    expect(await queue.result('a')).toBe(1);
    expect(await queue.get('a')).not.toHaveProperty('error');
  });

  it("does not retry after a `FinalError`, and honors an error's `retryAfterMs`", async () => {
    const world = new World();
    const queue = world.open().queue<number>('q');
    await queue.addMany([0, 60_000, Number.MAX_SAFE_INTEGER].map((input, at) => ({ input, id: String(at) })));
    queue.work(({ input }) => {
      throw input === 0
        ? new Error('wrapped', { cause: new FinalError('no') })
        : Object.assign(new Error('busy'), { retryAfterMs: input });
    });
    await world.run();
    expect(await queue.get('0')).toMatchObject({ state: 'dead', attempts: 1 });
    expect(await queue.get('1')).toMatchObject({ state: 'waiting', runAt: world.clock.wall() + 60_000 });
    expect((await queue.get('2'))!.runAt).toSatisfy(Number.isSafeInteger);
  });

  it.each([
    ['undefined', undefined],
    ['an object without a prototype', Object.create(null) as unknown],
    ['an error with a huge message', new Error('\0'.repeat(2e6))],
    ['an error with a non-string stack', Object.assign(new Error('odd'), { stack: 1n })],
    ['an error with a non-string name', Object.assign(new Error('odd'), { name: Object.create(null) as unknown })],
    [
      'an error with a throwing getter',
      Object.defineProperty(new Error('odd'), 'stack', { get: () => JSON.parse('') as never }),
    ],
  ])('stores and reports the failure when a handler throws %s', async (_, thrown) => {
    const world = new World();
    const queue = world.open().queue('q', { maxAttempts: 1 });
    await queue.add(1, { id: 'a' });
    queue.work(() => Promise.reject(thrown));
    await world.run();
    expect((await queue.get('a'))!.error!.message.length).toBeLessThanOrEqual(8192);
    expect(world.reports).toMatchObject([{ id: 'a', isDead: true }]);
  });

  it('keeps the message and code of a thrown plain object', async () => {
    const world = new World();
    const error: unknown = { message: 'no such row', code: 'P116' };
    const queue = world.open().queue('q', { maxAttempts: 1 });
    await queue.add(1, { id: 'a' });
    queue.work(() => Promise.reject(error));
    await world.run();
    expect(await queue.get('a')).toMatchObject({ error });
  });

  it('fails a handler that exceeds `timeoutMs`, whether or not it returns', async () => {
    const world = new World();
    const [queue, { seen, handler }] = [
      world.open().queue('q', { timeoutMs: 500, maxAttempts: 2 }),
      sleepingHandler(world),
    ];
    await queue.add(1, { id: 'a' });
    const worker = queue.work((job) => (job.attempt === 1 ? handler(job) : never()));
    await world.run(4000);
    expect(reasonOf(seen[0]!)).toMatchObject({ code: 'timeout' });
    expect(await queue.get('a')).toMatchObject({ state: 'dead', attempts: 2, error: { code: 'timeout' } });
    expect(worker.status().running).toBe(0);
  });

  it('does not start the handler if input validation exceeds `timeoutMs`', async () => {
    const [world, handler] = [new World(), vi.fn()];
    await world.open().queue('q').add(1);
    const validate = (value: unknown) => world.sleep(5000).then(() => ({ value }));
    const input = { '~standard': { version: 1, vendor: 'slow', validate } } as const;
    world.open().queue('q', { input, timeoutMs: 500, maxAttempts: 1 }).work(handler);
    await world.run(6000);
    expect(handler).not.toHaveBeenCalled();
  });

  it.each([false, true])(
    'dead-letters a job that loses its lease on every attempt (lost responses: %s)',
    async (isLossy) => {
      const [world, handler] = [new World(), vi.fn()];
      const claim: JobEngine['claim'] = async (queue, claim) => {
        const answer = await world.model.claim(queue, claim);
        if (isLossy && !claim.isRepeat) throw unavailable();
        return answer;
      };
      const queue = world.open({ claim }).queue('q', { maxAttempts: 2 });
      await queue.add(1, { id: 'a' });
      for (const id of ['first', 'second']) {
        await world.model.claim('q', { id, isRepeat: false, maxJobs: 1, ttlMs: 100, limits: {} });
        await world.run(100);
      }
      queue.work(handler);
      await world.run(200);
      expect(await queue.get('a')).toMatchObject({ state: 'dead', attempts: 2, error: { code: 'lease-lost' } });
      expect(world.reports).toContainEqual(expect.objectContaining({ id: 'a', attempt: 2, isDead: true }));
      expect(handler).not.toHaveBeenCalled();
    },
  );

  it("reports engine errors to the worker's `onError`, and keeps working", async () => {
    const [world, onError] = [new World(), vi.fn()];
    const changes: Partial<JobEngine> = { claim: () => Promise.reject(new Error('no such table')) };
    const queue = world.open(changes).queue('q');
    await queue.add(1, { id: 'a' });
    queue.work(() => 1, { onError });
    await world.run(5000);
    delete changes.claim;
    expect(await world.end(queue.result('a'))).toBe(1);
    expect(onError).toHaveBeenCalledWith(new Error('no such table'));
    expect(world.reports).toEqual([]);
  });

  it('closes the worker when its engine has been closed', async () => {
    const world = new World();
    const worker = world
      .open({ claim: () => Promise.reject(new ClosedError('the pool')) })
      .queue('q')
      .work(() => {});
    await world.run();
    expect(world.reports).toMatchObject([{ code: 'closed' }]);
    expect(worker.status().state).toBe('closed');
  });
});

describe('a lease', () => {
  it('is renewed while the handler runs, even if one renewal hangs', async () => {
    const world = new World();
    const settle = vi
      .fn<JobEngine['settle']>((queue, all) => world.model.settle(queue, all))
      .mockImplementationOnce(never);
    const [queue, { seen, handler }] = [world.open({ settle }).queue('q'), sleepingHandler(world, 100_000)];
    await queue.add(1, { id: 'a' });
    queue.work(handler, { concurrency: 2 });
    await world.run(101_000, 1000);
    expect(await queue.get('a')).toMatchObject({ state: 'done', attempts: 1 });
    expect(seen[0]!.signal.aborted).toBe(false);
  });

  it('aborts the handler if renewals fail, and the next worker resumes from the checkpoint', async () => {
    const world = new World();
    const changes: Partial<JobEngine> = {};
    const [queue, { seen, handler }] = [world.open(changes).queue('q'), sleepingHandler(world)];
    await queue.add(1, { id: 'a' });
    const former = queue.work((job) => job.checkpoint({ line: 7 }).then(() => handler(job)), { ttlMs: 3000 });
    await world.run();
    expect(seen[0]!.lastCheckpoint).toEqual({ line: 7 });
    for (const call of ['claim', 'settle'] as const) changes[call] = () => Promise.reject<never>(unavailable());
    world
      .open()
      .queue('q')
      .work(({ lastCheckpoint, attempt, token }) => ({ lastCheckpoint, attempt, token }));
    await world.run(3000, 100);
    expect(reasonOf(seen[0]!)).toMatchObject({ code: 'lease-lost', message: expect.stringContaining('no route') });
    delete changes.settle;
    await world.run(2000);
    expect(await queue.result('a')).toEqual({ lastCheckpoint: { line: 7 }, attempt: 2, token: 2 });
    await expect(seen[0]!.checkpoint(8)).rejects.toMatchObject({ code: 'lease-lost' });
    expect(former.status()).toMatchObject({ lost: 1, done: 0 });
  });

  it('is requested with the same TTL and limits on retried claims and renewals', async () => {
    const world = new World();
    const claim = vi.fn(world.model.claim.bind(world.model)).mockRejectedValueOnce(unavailable());
    const settle = vi.fn(world.model.settle.bind(world.model));
    const limits = { concurrency: 5, keyConcurrency: 2 };
    const queue = world.open({ claim, settle }).queue('q', { limits });
    await queue.addMany(['a', 'b', 'c'].map((id) => ({ id, input: 1 })));
    queue.work(sleepingHandler(world).handler, { concurrency: 3, ttlMs: 1300, drainMs: 0 });
    await world.run(2500);
    const { id } = claim.mock.calls[0]![1];
    expect(claim.mock.calls.map(([, sent]) => sent)).toEqual(
      [false, true].map((isRepeat) => ({ id, isRepeat, maxJobs: 3, ttlMs: 1300, limits })),
    );
    const renewals = ['a', 'b', 'c'].map((job) => ({ id: job, claim: id, type: 'renew', ttlMs: 1300 }));
    expect(settle.mock.calls.slice(0, 3).map(([, sent]) => sent)).toEqual([renewals, renewals, renewals]);
  });

  it('is lost only by the job whose renewal was rejected', async () => {
    const world = new World();
    const queue = world.open().queue('q');
    const { seen, handler } = sleepingHandler(world);
    await queue.addMany(['a', 'b', 'c'].map((id) => ({ id, input: 1 })));
    queue.work(handler, { concurrency: 3, ttlMs: 3000, drainMs: 0 });
    await world.run();
    await queue.remove('b');
    await world.run(1600);
    expect(seen.map(({ signal }) => signal.aborted)).toEqual([false, true, false]);
  });

  it('resends a checkpoint after its request fails', async () => {
    const world = new World();
    const settle = vi.fn(world.model.settle.bind(world.model)).mockRejectedValueOnce(unavailable());
    const queue = world.open({ settle }).queue('q');
    await queue.add(1, { id: 'a' });
    queue.work((job) => job.lastCheckpoint ?? job.checkpoint(7).then(() => Promise.reject(new Error('once'))));
    expect(await world.end(queue.result('a'))).toBe(7);
    expect(await queue.get('a')).toMatchObject({ attempts: 2 });
  });

  it('counts its TTL from when the renewal was sent', async () => {
    const world = new World();
    const settle = vi.fn<JobEngine['settle']>(never);
    settle.mockImplementationOnce((queue, all) => world.model.settle(queue, all).finally(() => world.sleep(900)));
    const [queue, { seen, handler }] = [world.open({ settle }).queue('q'), sleepingHandler(world)];
    await queue.add(1);
    queue.work(handler, { ttlMs: 3000 });
    await world.run(3900, 100);
    expect(seen[0]!.signal.aborted).toBe(false);
    await world.run(100);
    expect(seen[0]!.signal.aborted).toBe(true);
  });

  it.each(['waits', 'renews', 'returns'])(
    'reports a blocked event loop as the cause if it is lost while the worker %s',
    async (what) => {
      const world = new World();
      const clock = freezableClock(world.clock);
      const settle: JobEngine['settle'] = async (queue, all) => {
        if (what === 'renews' && clock.now() < 2000) await world.sleep(9000);
        return world.model.settle(queue, all);
      };
      const queue = world.open({ settle }, { clock }).queue('q');
      await queue.add(1, { id: 'a' });
      queue.work(({ signal }) => world.sleep(what === 'returns' ? 6000 : Infinity, signal).then(() => 'former'), {
        ttlMs: 3000,
      });
      await world.run(1100);
      clock.freeze(5000);
      world
        .open()
        .queue('q')
        .work(() => 'next');
      await world.run(12_000);
      expect(await queue.result('a')).toBe('next');
      expect(world.reports.map(({ message }) => message).join()).toMatch(/event loop was blocked .* for \d{4} ms/);
    },
  );

  it('is lost when its job is removed, even if the worker claims a new job with the same id', async () => {
    const world = new World();
    const [queue, { seen, handler }] = [world.open().queue('q'), sleepingHandler(world)];
    await queue.addMany(['a', 'b'].map((id) => ({ id, input: 1 })));
    queue.work(handler, { concurrency: 3, drainMs: 0 });
    await world.run();
    await queue.remove(['a', 'b']);
    await queue.add(2, { id: 'a' });
    await world.run(8000);
    expect(seen.map((job) => reasonOf(job)?.code)).toEqual(['lease-lost', 'lease-lost', undefined]);
    expect(await queue.get('a')).toMatchObject({ state: 'running', attempts: 1 });
  });

  it('is released and reported if it expires before the claim response arrives', async () => {
    const [world, attempts] = [new World(), [] as number[]];
    const claim = vi.fn<JobEngine['claim']>((queue, claim) => world.model.claim(queue, claim));
    claim.mockImplementationOnce((queue, claim) => world.model.claim(queue, claim).finally(() => world.sleep(500)));
    const queue = world.open({ claim }).queue('q');
    await queue.add(1);
    queue.work(({ attempt, token }) => void attempts.push(attempt, token), { ttlMs: 400 });
    await world.run(1000);
    expect(attempts).toEqual([1, 2]);
    expect(world.reports).toMatchObject([{ code: 'lease-lost', message: expect.stringContaining('ttlMs') }]);
  });

  it.each(['claim', 'settle'] as const)(
    'survives a lost response to %s, so the job runs and counts once',
    async (call) => {
      const [world, handler] = [new World(), vi.fn()];
      const send = (queue: string, what: never): Promise<unknown> => world.model[call](queue, what);
      const lossy = vi
        .fn(send)
        .mockImplementationOnce((queue, what) => send(queue, what).then(() => Promise.reject(unavailable())));
      const queue = world.open({ [call]: lossy }).queue('q');
      await queue.add(1, { id: 'a' });
      const worker = queue.work(handler);
      await world.run(100);
      expect(await queue.get('a')).toMatchObject({ state: 'done', attempts: 1 });
      expect(handler).toHaveBeenCalledOnce();
      expect(worker.status()).toMatchObject({ done: 1, lost: 0 });
    },
  );
});

describe('job.progress', () => {
  it('coalesces updates into one background request, and limits them to 4 KiB', async () => {
    const world = new World();
    const settle = vi.fn<JobEngine['settle']>((queue, all) => world.model.settle(queue, all));
    const [queue, { seen, handler }] = [world.open({ settle }).queue('q'), sleepingHandler(world, 1000)];
    await queue.add(1, { id: 'a' });
    queue.work(handler);
    await world.run();
    seen[0]!.progress('x'.repeat(4094));
    expect(() => seen[0]!.progress('x'.repeat(4095))).toThrow('4096');
    await expect(seen[0]!.checkpoint('x'.repeat(1024 ** 2))).rejects.toMatchObject({ code: 'too-large' });
    await world.run();
    for (const percent of range(100)) seen[0]!.progress({ percent });
    await world.run();
    expect(await queue.get('a')).toMatchObject({ state: 'running', progress: { percent: 99 } });
    expect(settle).toHaveBeenCalledTimes(2);
  });

  it('does not stop large results from being split into requests of at most 4 MiB', async () => {
    const world = new World();
    const settle = vi.fn<JobEngine['settle']>((queue, all) => world.model.settle(queue, all));
    const queue = world
      .open({ settle }, { clock: { ...freezableClock(world.clock), soon: (run) => void setImmediate(run) } })
      .queue('q');
    await queue.addMany(range(6).map((input) => ({ input })));
    const worker = queue.work((job) => (job.progress(100), 'x'.repeat(1e6)), { concurrency: 6 });
    await expect.poll(() => worker.status().done + worker.status().lost).toBe(6);
    expect(world.reports).toEqual([]);
    expect(settle.mock.calls.map(([, all]) => all.length)).toEqual([4, 2]);
  });
});

describe('closing a worker', () => {
  it('stops claiming jobs, and renews leases until running jobs finish', async () => {
    const world = new World();
    const jobs = world.open();
    const [queue, { seen, handler }] = [world.open().queue('q'), sleepingHandler(world, 7000)];
    await queue.addMany(['a', 'b'].map((id) => ({ id, input: 1 })));
    const worker = jobs.queue('q').work(handler, { ttlMs: 600 });
    await world.run();
    const closed = jobs.close();
    expect(worker.status().state).toBe('draining');
    await world.end(closed);
    expect(seen.map(reasonOf)).toEqual([undefined]);
    expect(await queue.counts()).toMatchObject({ done: 1, waiting: 1 });
    expect(worker.status().state).toBe('closed');
    expect(world.reports).toEqual([]);
  });

  it('aborts remaining jobs after `drainMs`, and requeues them without using an attempt', async () => {
    const world = new World();
    const [queue, { seen, handler }] = [world.open().queue('q', { maxAttempts: 1 }), sleepingHandler(world)];
    await queue.addMany(['hears', 'deaf'].map((id) => ({ id, input: 1 })));
    const worker = queue.work((job) => (job.id === 'deaf' ? never() : handler(job)), { concurrency: 2 });
    await world.run();
    await world.end(worker.close());
    expect(reasonOf(seen[0]!)).toMatchObject({ code: 'closed' });
    expect((await queue.list('waiting')).jobs).toMatchObject([{ attempts: 0 }, { attempts: 0 }]);
  });

  it('requeues jobs from a claim that was in flight', async () => {
    const [world, handler] = [new World(), vi.fn()];
    const queue = world
      .open({ claim: (queue, claim) => world.model.claim(queue, claim).finally(() => world.sleep(50)) })
      .queue('q');
    await queue.add(1, { id: 'a' });
    const worker = queue.work(handler);
    await world.run();
    await world.end(worker.close());
    expect(await queue.get('a')).toMatchObject({ state: 'waiting', attempts: 0 });
    expect(handler).not.toHaveBeenCalled();
  });

  it('completes even if the engine is unavailable, and reports the unsaved result', async () => {
    const world = new World();
    const queue = world.open({ settle: never }).queue('q');
    await queue.add(1, { id: 'a' });
    const worker = queue.work(() => 1);
    await world.run();
    await world.end(worker.close());
    expect(world.reports).toContainEqual(expect.objectContaining({ id: 'a', code: 'closed' }));
  });
});

describe('a job that crashes its process', () => {
  /**
   * Starts successive processes on a queue in which the job `poison` crashes them. Returns the dead jobs with their
   * attempt counts.
   */
  async function runCrashLoop(maxAttempts: number | undefined, ids: readonly string[]) {
    const world = new World();
    const queue = world.open().queue('q');
    await queue.addMany(ids.map((id) => ({ id, input: 1 })));
    for (let restart = 0; restart < 8; restart++) {
      const changes: Partial<JobEngine> = {};
      const handler = ({ id, signal }: Job) => {
        if (id === 'poison') Object.assign(changes, { claim: never, settle: never });
        return world.sleep(2000, signal);
      };
      const jobs = world.open(changes);
      const worker = jobs.queue('q', maxAttempts ? { maxAttempts } : {}).work(handler, { concurrency: 3, ttlMs: 1000 });
      await world.run(8000, 500);
      await world.end(worker.close(), 5000);
    }
    return (await queue.list('dead')).jobs.map(({ id, attempts }) => `${id} ${attempts}`);
  }

  it.each(['poison a b', 'a poison b', 'a b poison'])(
    'is dead-lettered, but other jobs in the same process are not: %s',
    async (ids) => {
      expect(await runCrashLoop(3, ids.split(' '))).toEqual(['poison 3']);
    },
  );

  it.each([
    [undefined, 5],
    [7, 7],
  ])('with `maxAttempts: %s`, is dead-lettered after %i crashes', async (maxAttempts, crashes) => {
    expect(await runCrashLoop(maxAttempts, ['a', 'poison', 'b'])).toEqual([`poison ${crashes}`]);
  });

  it('still runs alongside other jobs after only one crash', async () => {
    expect(await runCrashLoop(2, ['poison', 'a', 'b'])).toHaveLength(3);
  });
});

it('a job is requeued without using an attempt if its handler throws while the worker is disposed', async () => {
  const world = new World();
  const queue = world.open().queue('q', { maxAttempts: 1 });
  await queue.add(1, { id: 'a' });
  const worker = queue.work(({ signal }) => world.sleep(Infinity, signal).then(() => signal.throwIfAborted()), {
    drainMs: 10,
  });
  await world.run();
  await world.end(worker[Symbol.asyncDispose]());
  expect(await queue.get('a')).toMatchObject({ state: 'waiting', attempts: 0 });
});

it('`durations` reports wait time since a job was due, and run time, in seconds', async () => {
  const world = new World();
  const queue = world.open().queue('q');
  await queue.add(1, { delayMs: 1000 });
  world.clock.advance(3000);
  const worker = queue.work(() => world.sleep(500));
  await world.run(500, 500);
  expect(worker.durations()).toMatchObject({ waitSeconds: { count: 1, sum: 2 }, runSeconds: { count: 1, sum: 0.5 } });
});

it.each([false, true])('a drained worker resumes unless it was closed meanwhile (closed: %s)', async (isClosed) => {
  const world = new World();
  const jobs = world.open();
  const worker = jobs.queue('q').work(() => {});
  const work = workOf([jobs.engine]).find(({ kind }) => kind === 'handlers')!;
  await world.end(work.drain());
  if (isClosed) await world.end(worker.close());
  await jobs.queue('q').add(1);
  work.resume!();
  await world.run(100);
  expect(worker.status().done).toBe(isClosed ? 0 : 1);
});

describe('resuming a worker', () => {
  function start() {
    const world = new World();
    const watches = new Set<object>();
    const watch = () => {
      const handle = {};
      watches.add(handle);
      return () => void watches.delete(handle);
    };
    const jobs = world.open({ watch, watchControl: watch });
    const worker = jobs.queue('q').work(() => {});
    const workers = () => workOf([jobs.engine]).filter(({ kind }) => kind === 'handlers');
    return { world, watches, worker, workers, work: workers()[0]! };
  }

  it('starts nothing if the worker was not drained', async () => {
    const { world, watches, work } = start();
    await world.run();
    const { size } = watches;
    work.resume!();
    expect(watches.size).toBe(size);
  });

  it('changes its state from `draining` back to `working`', async () => {
    const { world, worker, work } = start();
    await world.end(work.drain());
    expect(worker.status().state).toBe('draining');
    work.resume!();
    expect(worker.status().state).toBe('working');
  });

  it('leaves no watch and no registration behind after `close`', async () => {
    const { world, watches, worker, workers, work } = start();
    await world.end(work.drain());
    work.resume!();
    await world.end(worker.close());
    expect([watches.size, workers().length]).toEqual([0, 0]);
  });
});

describe('the crash count of a job', () => {
  /** Adds a job with a stored outcome and an expired lease, under the default attempt limit of an app. */
  async function lostWith(outcome: object) {
    const world = new World();
    const jobs = world.open();
    const queue = jobs.queue('q', { backoffMs: 1, maxBackoffMs: 1 });
    await queue.add(1, { id: 'a' });
    await world.model.claim('q', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 1, limits: {} });
    await world.model.settle('q', [{ id: 'a', claim: 'c', type: 'renew', ttlMs: 1, outcome: JSON.stringify(outcome) }]);
    return { world, queue };
  }

  it('is stored without erasing the last error', async () => {
    const error = { name: 'RangeError', message: 'bad' };
    const { world, queue } = await lostWith({ error });
    queue.work(sleepingHandler(world, 1000).handler);
    await world.run(100);
    expect(await queue.get('a')).toMatchObject({ attempts: 2, error });
  });

  it('does not limit ordinary failures', async () => {
    const { world, queue } = await lostWith({ crashes: 3 });
    queue.work(({ attempt }) => attempt < 9 && Promise.reject(new Error('again')));
    await world.run(500);
    expect(await queue.get('a')).toMatchObject({ state: 'done', attempts: 9 });
  });
});
