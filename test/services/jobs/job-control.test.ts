import { describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import {
  Jobs,
  RetryLaterError,
  type JobEngine,
  type JobOptions,
  type JobState,
  type QueueOptions,
} from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { retryDead } from '../../../src/services/jobs/operate.ts';
import { overlay } from '../../support/engine-world.ts';
import { drive } from './drive.ts';
import { range, World } from './world.ts';

const NOW = Date.UTC(2027, 6, 1);

/** Creates an in-memory queue, with helpers to claim and settle jobs manually. */
function open(options: QueueOptions = {}) {
  const clock = new VirtualClock(0, NOW);
  const { engine } = memoryJobs({ clock });
  const changes: Partial<JobEngine> = {};
  const log = vi.fn();
  const jobs = new Jobs(overlay(engine, changes), { clock, log, onError() {} });
  onTestFinished(() => drive(clock, jobs.close(), 5000));
  const queue = jobs.queue('q', options);
  const start = (maxJobs = 1, ttlMs = 60_000) =>
    engine.claim('q', { id: 'c', isRepeat: false, maxJobs, ttlMs, limits: options.limits ?? {} });
  const end = (id: string, type: 'done' | 'dead' | 'retry') =>
    engine.settle('q', [{ id, claim: 'c', type, delayMs: 9000 }]);
  const add = (ids: string, key?: string) => queue.addMany([...ids].map((id) => ({ id, input: id, key })));
  const inputs = async (state: JobState = 'waiting') => (await queue.list(state)).jobs.map(({ input }) => input);
  return { clock, engine, changes, log, jobs, queue, start, end, add, inputs };
}

describe('ifWaiting', () => {
  it.each([
    ['replace', 2, 1200],
    ['keep', 0, 1000],
  ] as const)('%s leaves a single job, and returns its id to every caller', async (ifWaiting, input, dueMs) => {
    const { queue, clock } = open();
    const added = [];
    for (const version of range(3)) {
      added.push(await queue.add(version, { key: 'k', delayMs: 1000, ifWaiting }));
      await clock.run(100);
    }
    const { jobs } = await queue.list('waiting');
    expect(jobs).toMatchObject([{ input, runAt: NOW + dueMs }]);
    expect(added).toEqual([true, false, false].map((isNew) => ({ id: jobs[0]!.id, isNew })));
  });

  it('does not replace a job that has an explicit id', async () => {
    const { queue, add, inputs } = open();
    await add('a', 'k');
    for (const input of 'bc') await queue.add(input, { key: 'k', ifWaiting: 'replace' });
    expect(await inputs()).toEqual(['a', 'c']);
  });

  it('debounces for at most maxDelayMs', async () => {
    const { queue, clock } = open();
    for (const dueMs of [1000, 1400, 1500]) {
      const { id } = await queue.add(dueMs, { key: 'k', delayMs: 1000, ifWaiting: 'replace', maxDelayMs: 1500 });
      expect(await queue.get(id)).toMatchObject({ input: dueMs, runAt: NOW + dueMs });
      await clock.run(400);
    }
  });

  it('preserves call order with plain adds of the same key', async () => {
    const { queue, inputs } = open();
    await Promise.all(range(6).map((n) => queue.add(n, { key: 'k', ifWaiting: n % 2 ? 'replace' : undefined })));
    expect(await inputs()).toEqual([1, 3, 5]);
  });

  it('sends one upsert per queue, even when interleaved with unrelated plain adds', async () => {
    const { jobs, engine } = open();
    const upsert = vi.spyOn(engine, 'upsert');
    await Promise.all(
      range(9).map((n) => jobs.queue(`q${n % 3}`).add(n, { key: 'k', ifWaiting: n % 3 ? 'keep' : undefined })),
    );
    expect(upsert.mock.calls.map(([queue, { length }]) => `${queue}: ${length}`)).toEqual(['q1: 3', 'q2: 3']);
  });

  it('replaces a job in a full queue, even if the preceding add is rejected', async () => {
    const { queue } = open({ maxJobs: 1 });
    const { id } = await queue.add('a', { key: 'k' });
    const ends = await Promise.allSettled([queue.add(1), queue.add(2, { key: 'k', ifWaiting: 'replace' })]);
    expect(ends).toMatchObject([{ reason: { code: 'queue-full' } }, { value: { id } }]);
  });

  it('is rejected if invalid, without a key, or combined with `id`, `children` or `query`', async () => {
    const { queue } = open();
    for (const wrong of [
      { key: undefined },
      { id: 'a' },
      { children: [queue.child(1)] },
      { query: vi.fn() },
      { ifWaiting: true as never },
    ])
      await expect(queue.add(1, { key: 'k', ifWaiting: 'keep', ...wrong })).rejects.toThrow('ifWaiting');
    await expect(queue.addMany([{ input: 1, key: 'k' }, { input: 2 }], { ifWaiting: 'keep' })).rejects.toThrow(
      'ifWaiting',
    );
  });
});

it('`cancel`, `runNow` and `ifWaiting` reject with `not-supported` if the engine lacks support', async () => {
  const queue = new World().open().queue('q');
  for (const call of [
    () => queue.cancel('a'),
    () => queue.runNow('a'),
    () => queue.add(1, { key: 'k', ifWaiting: 'keep' }),
  ])
    await expect(call()).rejects.toMatchObject({ code: 'not-supported' });
});

it("`retry` waits for a cancelled job's handler to stop, and then undoes the cancellation", async () => {
  const { queue, clock, add } = open();
  await add('a', 'k');
  queue.work(({ signal }) => sleepInBackground(clock, 3000).then(() => signal.throwIfAborted()));
  await clock.run(100);
  await queue.cancel('a');
  expect(await drive(clock, queue.retry('a'))).toBe(1);
});

describe('cancel and remove', () => {
  it.each(['cancel', 'remove'] as const)(
    '%s aborts the handler immediately, but blocks the key until its cleanup finishes',
    async (call) => {
      const { queue, clock, add, log } = open();
      const starts: number[] = [];
      await add('ab', 'k');
      queue.work(
        async ({ id, signal }) => {
          starts.push(clock.now());
          if (id === 'b') return;
          await sleepInBackground(clock, 60_000, signal);
          await sleepInBackground(clock, 3000);
          signal.throwIfAborted();
        },
        { concurrency: 3 },
      );
      await clock.run(100);
      const changed = queue[call](['a', 'nobody']);
      await clock.run(100);
      expect(await queue.get('a')).toMatchObject({ state: 'running', isCancelled: true });
      await clock.run(4000);
      expect([await drive(clock, changed, 5000), starts, log.mock.calls]).toEqual([1, [0, 3100], []]);
      expect((await queue.get('a'))?.error?.code).toBe(call === 'cancel' ? 'cancelled' : undefined);
    },
  );

  it('`remove` waits only one second when a handler removes its own job', async () => {
    const { queue, clock, add, inputs } = open();
    await add('ab', 'k');
    queue.work(async ({ id }) => (await queue.get(id))?.id === 'a' && queue.remove(id));
    await clock.run(1100);
    expect([await queue.get('a'), await inputs('done')]).toEqual([null, ['b']]);
  });

  it('`remove` waits for the handler when called from elsewhere in the same process', async () => {
    const { queue, clock, add } = open();
    await add('a', 'k');
    queue.work(() => sleepInBackground(clock, 5000));
    await clock.run(100);
    const removedAt = queue.remove('a').then(() => clock.now());
    await clock.run(25_000);
    expect(await removedAt).toBeGreaterThanOrEqual(5000);
  });

  it('`remove` frees the key and warns if the worker does not respond within 15 s', async () => {
    const { queue, clock, add, start, inputs, log } = open();
    await add('a', 'k');
    await start();
    const removed = queue.remove('a');
    await clock.run(14_999);
    expect(await inputs('running')).toEqual(['a']);
    await clock.run(10);
    expect([await removed, await inputs('running')]).toEqual([1, []]);
    expect(String(log.mock.calls)).toContain('did not stop');
  });

  it('`remove` does not delete a new job that reused the id meanwhile', async () => {
    const { queue, clock, add, start, end, inputs, changes } = open();
    changes.watch = () => () => {};
    await add('a', 'k');
    await start();
    const removed = queue.remove('a');
    await clock.run(100);
    await end('a', 'done');
    await add('a', 'k');
    await drive(clock, removed, 5000);
    expect(await inputs()).toEqual(['a']);
  });

  it('`clear` removes all pages of jobs, except a job that starts meanwhile', async () => {
    const { queue, engine, add, start, changes, inputs } = open();
    await add('abcde');
    changes.list = (name, page) => engine.list(name, { ...page, limit: 2 });
    changes.states = (name, ids) => start().then(() => engine.states(name, ids));
    expect([await queue.clear(), await inputs(), await inputs('running')]).toEqual([4, [], ['a']]);
  });
});

describe('same-key jobs that span several batches', () => {
  const ids = Array.from({ length: 1003 }, (_, at) => String(1000 + at));
  const backlog = ids.map((id, at) => ({ id, input: id, key: 'k', delayMs: at === 0 ? 9000 : 0 }));

  it.each(['remove', 'clear'])('stay blocked between the batches of %s', async (method) => {
    const { queue, engine, changes, start, inputs } = open();
    await queue.addMany(backlog);
    changes.cancel = async (...request) => {
      const answers = await engine.cancel!(...request);
      await start();
      expect(await inputs('running')).toEqual([]);
      return answers;
    };
    expect(await (method === 'clear' ? queue.clear() : queue.remove(ids))).toBe(ids.length);
  });

  it('are cancelled in order, so that retrying all dead jobs preserves that order', async () => {
    const { queue, inputs } = open();
    await queue.addMany(backlog);
    await queue.cancel(ids);
    expect((await inputs('dead')).slice(0, 5)).toEqual(ids.slice(-5).reverse());
  });
});

it('the type of `JobOptions.runAt` does not include string', () => {
  expectTypeOf<JobOptions['runAt']>().toEqualTypeOf<Date | number | undefined>();
});

it('`list` with `key` paginates without scanning the backlog, and includes a job awaiting retry', async () => {
  const { queue, engine, add, start, end } = open();
  const list = vi.spyOn(engine, 'list');
  const pages = async (state: JobState, after: string | null = null): Promise<string> => {
    const { jobs, next } = await queue.list(state, { key: 'k', limit: 2, after });
    return jobs.map(({ id }) => id).join('') + (next === null ? '' : ` ${await pages(state, next)}`);
  };
  await add('edcba', 'k');
  await add('xyz', 'j');
  await start(2);
  expect([await pages('running'), await pages('waiting')]).toEqual(['e', 'dc ba']);
  expect(list.mock.calls.map(([, { state }]) => state)).not.toContain('waiting');
  await end('e', 'retry');
  expect(await pages('waiting')).toBe('ed cb a');
});

describe('diagnosing waiting jobs', () => {
  it('`whyWaiting` returns the reason for each job', async () => {
    const { queue, add, start, end } = open();
    const why = async (ids: string) =>
      queue.whyWaiting(await Promise.all([...ids].map(async (id) => (await queue.get(id))!)));
    await add('ab', 'k');
    await add('c');
    await start(2);
    await end('a', 'retry');
    await add('de', 'j');
    await queue.add(0, { id: 'f', delayMs: 1 });
    await queue.add(0, { id: 'g', children: [queue.child(0)] });
    expect(await why('abcdefg')).toEqual(['retry', 'key', null, 'worker', 'key', 'delay', 'children']);
    expect(await queue.runNow(['a', 'c', 'f'])).toBe(2);
    await queue.pause();
    expect(await why('abf')).toEqual(['paused', 'key', 'paused']);
  });

  it('`health` attributes delays to a missing worker, a blocked key or an expired lease', async () => {
    const { queue, clock, add, start, end } = open();
    const after = (ms: number) => clock.run(ms).then(() => queue.health());
    await add('abc', 'k');
    expect(await after(70)).toEqual({ oldestDueMs: 70, unattendedMs: 70, blockedKey: null });
    await start(1, 100);
    await add('d');
    expect(await after(30)).toEqual({ oldestDueMs: 100, unattendedMs: 0, blockedKey: { key: 'k', waitMs: 100 } });
    expect(await after(90)).toMatchObject({ unattendedMs: 20 });
    await end('a', 'done');
    expect(await after(5)).toMatchObject({ oldestDueMs: 125, unattendedMs: 5 });
    await queue.cancel('c');
    expect(await after(2)).toMatchObject({ unattendedMs: 7 });
    await queue.pause();
    expect(await after(5)).toMatchObject({ unattendedMs: 0 });
  });

  it('`whyWaiting` does not report a blocked key for a postponed job that is first in its key', async () => {
    const { queue, clock, add } = open();
    await add('abc', 'k');
    queue.work(() => queue.pause().then(() => Promise.reject(new RetryLaterError({ delayMs: 10 }))));
    await clock.run(100);
    expect(await queue.whyWaiting((await queue.list('waiting')).jobs)).toEqual(['paused', 'key', 'key']);
  });

  it.each([
    ['debounce', { key: 'k', delayMs: 5000, ifWaiting: 'replace' }, 15_000],
    ['retry-later', { id: 'a', delayMs: 8000 }, 7000],
    ['key', { key: 'reminded' }, 20_000],
    [undefined, { key: 'reminded', delayMs: 30_000 }, 0],
    [undefined, { key: 'k', delayMs: 5000, ifWaiting: 'replace', maxDelayMs: 60_000 }, 0],
  ] as const)('`health` reports the starvation reason %s for jobs added with %j', async (reason, options, waitMs) => {
    const { queue, clock } = open();
    await queue.add(0, { key: 'reminded', delayMs: 1e9 });
    queue.work(() => Promise.reject(new RetryLaterError({ delayMs: 5000 })));
    for (let round = 0; round < 5; round++) await queue.add(0, options).then(() => clock.run(4000));
    expect((await queue.health()).starved).toEqual(reason && { id: expect.any(String), reason, waitMs });
  });

  it('`health` does not count rate-limited jobs as unattended', async () => {
    const { queue, clock, add, start, end } = open({ limits: { rate: { limit: 1, windowMs: 9000 } } });
    await add('ab');
    await start();
    await end('a', 'done');
    await clock.run(100);
    expect(await queue.health()).toMatchObject({ oldestDueMs: 100, unattendedMs: 0 });
    expect(await queue.whyWaiting((await queue.list('waiting')).jobs)).toEqual(['rate']);
  });
});

describe('job times and delays', () => {
  it('a handler sees when its job was added', async () => {
    const { queue, clock } = open();
    queue.work((job) => job.addedAt);
    const { id } = await queue.add(0, { delayMs: 500 });
    expect(await drive(clock, queue.result(id), 100)).toBe(NOW);
  });

  it('refuses a `delayMs` that is a Unix time', async () => {
    await expect(open().queue.add(0, { delayMs: NOW })).rejects.toThrow('pass a Unix time as runAt');
  });

  it.each([
    [{ runAt: '2027-07-01T03:00+02:00' }, 3_600_000],
    [{ runAt: '2027-07-01T00:00:01.5Z' }, 1500],
    [{ runAt: NOW / 1000 }, 0],
    [{ runAt: 1e10 }, 0],
  ])('a job added with %j is due in %i ms', async (options, ms) => {
    const { queue } = open();
    expect(await queue.get((await queue.add(0, options)).id)).toMatchObject({ runAt: NOW + ms });
  });

  it.each([
    { runAt: NOW / 1000 + 1 },
    { runAt: new Date(NOW / 1000 + 1) },
    { runAt: '2027-07-01T03:00' },
    { runAt: '2028-02-30T03:00Z' },
    { delay: 5 },
    { startAfter: 5 },
    { startAfter: '1 hour' },
    { startAfter: '2028-01-01T00:00Z' },
    { run_at: new Date(NOW + 1) },
  ])('`add` rejects the options %j', async (options) => {
    await expect(open().queue.add(0, options as never)).rejects.toThrow(Object.keys(options)[0]);
  });
});

it.each([
  [{ maxCount: 0 }, 0, true],
  [{ maxAgeMs: 0 }, 0, true],
  [{ maxAgeMs: 50 }, 50, false],
  [{ maxAgeMs: 50 }, 51, true],
])(
  'with `keep.done` %j, adding an id again %i ms after its job completed returns `isNew: %s`',
  async (done, ms, isNew) => {
    const { clock, add, start, end } = open({ keep: { done } });
    await add('a');
    await start();
    await end('a', 'done');
    await clock.run(ms);
    expect(await add('a')).toEqual([{ id: 'a', isNew }]);
  },
);

it('`add` returns the ids of all descendants only if the parent is new', async () => {
  const { jobs, queue } = open();
  const options = { id: 'p', children: [queue.child(1, { children: [jobs.queue('r').child(2)] }), queue.child(3)] };
  const { children, ...rest } = await queue.add(0, options);
  const found = await Promise.all(children!.map(({ queue, id }) => jobs.queue(queue).get(id)));
  expect([rest, found.map((job) => job!.input)]).toEqual([{ id: 'p', isNew: true }, [1, 2, 3]]);
  expect((await queue.add(0, options)).children).toBeUndefined();
});

it("opening a queue with options that differ from its worker's options logs one warning", () => {
  const { jobs, log } = open();
  jobs.queue('r', { timeoutMs: 7 }).work(() => {});
  jobs.queue('r', { maxAttempts: 25, maxJobs: 3 });
  expect(log).not.toHaveBeenCalled();
  for (const timeoutMs of [8, 9]) jobs.queue('r', { timeoutMs });
  expect(log.mock.calls.map(String)).toEqual([expect.stringContaining('timeoutMs 7 instead of 8')]);
});

it.each([
  ['another job of its queue', 'q', 'b'],
  ['a job with its id in another queue', 'r', 'a'],
])('`remove` waits for the full timeout when a handler removes %s', async (_, name, id) => {
  const { jobs, queue, clock, add, start, inputs } = open();
  await add('a', 'k');
  await start();
  await jobs.queue(name).add(0, { id, key: 'j' });
  jobs.queue(name).work(() => queue.remove('a'));
  await clock.run(14_000);
  expect(await inputs('running')).toContain('a');
});

it('`remove` recognizes a handler that removes its own job after another handler has ended', async () => {
  const { queue, clock, add } = open();
  for (const id of 'ab') await add(id, id);
  queue.work(({ id }) => id === 'a' && sleepInBackground(clock, 100).then(() => queue.remove(id)), { concurrency: 2 });
  await clock.run(2000);
  expect(await queue.get('a')).toBeNull();
});

it('`retry` does not wait for a running job that was not cancelled', async () => {
  const { queue, clock, add, start } = open();
  await add('a');
  await start();
  expect(await drive(clock, queue.retry('a'), 1000)).toBe(0);
  expect(clock.now()).toBeLessThan(5000);
});

it('`retry` warns and retries the other jobs if a cancelled handler never stops', async () => {
  const { queue, clock, add, start, inputs, log } = open();
  await add('ab');
  await start();
  await queue.cancel(['a', 'b']);
  expect([await drive(clock, queue.retry(['a', 'b']), 1000), await inputs()]).toEqual([1, ['b']]);
  expect(log).toHaveBeenCalledOnce();
});

it('`retryDead` skips cancelled jobs, but not a job whose handler failed with the code `cancelled`', async () => {
  const { queue, clock, add, inputs } = open({ maxAttempts: 1 });
  await add('ab');
  await queue.cancel('a');
  queue.work(() => Promise.reject(Object.assign(new Error('by the bank'), { code: 'cancelled' })));
  await clock.run(100);
  await queue.pause();
  expect([await retryDead(queue), await inputs()]).toEqual([1, ['b']]);
});

it('`maxDelayMs` rejects with `not-supported` if the engine would ignore it', async () => {
  const { queue, engine, changes } = open();
  Object.assign(changes, { caps: { ...engine.caps, maxDelay: false } });
  await expect(queue.add(0, { key: 'k', ifWaiting: 'replace', maxDelayMs: 5 })).rejects.toMatchObject({
    code: 'not-supported',
  });
});

it('`whyWaiting` reports a blocked key for a job behind more than 1,000 jobs of that key', async () => {
  const { queue, start } = open();
  await queue.addMany(range(1003).map((input) => ({ id: `${input}`, input, key: 'k' })));
  await start();
  expect(await queue.whyWaiting([(await queue.get('1002'))!])).toEqual(['key']);
});

it('`health` finds the longest starved job beyond the first page', async () => {
  const { queue, engine, clock, add, changes } = open();
  changes.list = (name, page) => engine.list(name, { ...page, limit: 1 });
  await queue.add(0, { key: 'k', delayMs: 1e9 });
  for (const id of 'ab') await add(id, 'k').then(() => clock.run(100));
  expect((await queue.health()).starved).toEqual({ id: 'a', reason: 'key', waitMs: 200 });
});

it("a `RetryLaterError` preserves the error of the job's last failed attempt", async () => {
  const { queue, clock, add } = open({ backoffMs: 10 });
  await add('a');
  queue.work(({ attempt }) =>
    Promise.reject(attempt === 1 ? new RangeError('bad') : new RetryLaterError({ delayMs: 9000 })),
  );
  await clock.run(1000);
  expect(await queue.get('a')).toMatchObject({ attempts: 1, error: { name: 'RangeError' } });
});

it('a worker reports no error when its sweep removes only cancelled jobs', async () => {
  const { queue, clock, add, inputs } = open({ keep: { dead: { maxAgeMs: 100 } } });
  const onError = vi.fn();
  await add('a');
  await queue.cancel('a');
  queue.work(() => {}, { onError });
  await clock.run(120_000);
  expect([await inputs('dead'), onError.mock.calls]).toEqual([[], []]);
});

it.each([{ maxAgeMs: 60_000 }, { maxCount: 5 }])(
  'a worker with `keep.dead` %j protects cancelled jobs from eviction',
  async (dead) => {
    const clock = new VirtualClock(0, NOW);
    const jobs = memoryJobs({ clock, maxBytes: 500 });
    onTestFinished(() => drive(clock, jobs.close(), 5000));
    const queue = jobs.queue('q', { keep: { dead } });
    await queue.cancel((await queue.add(0)).id);
    queue.work(() => {});
    await clock.run(100);
    await expect(queue.add(0)).rejects.toMatchObject({ code: 'queue-full' });
  },
);

it('`remove` waits for the full timeout when a handler removes a later job with its own id', async () => {
  const { queue, engine, clock, add, start, inputs } = open();
  await add('a', 'k');
  const worker = queue.work(() => sleepInBackground(clock, 500).then(() => queue.remove('a')));
  await clock.run(100);
  void worker.close();
  await engine.remove('q', ['a']);
  await add('a', 'k');
  await start();
  await clock.run(14_000);
  expect(await inputs('running')).toEqual(['a']);
});

it('`remove` does not warn about a handler that removes its own job', async () => {
  const { queue, clock, add, log } = open();
  await add('a', 'k');
  queue.work(({ id }) => queue.remove(id));
  await clock.run(2000);
  expect([await queue.get('a'), log.mock.calls]).toEqual([null, []]);
});

it('`retry` does not wait for a running job that is being removed', async () => {
  const { queue, engine, clock, add, start } = open();
  await add('a', 'k');
  await start();
  await engine.cancel!('q', ['a'], 'removed');
  expect(await drive(clock, queue.retry('a'), 1000)).toBe(0);
  expect(clock.now()).toBeLessThan(5000);
});

it('`remove` has the outcome unknown if a read is refused after it has cancelled a running job', async () => {
  const { queue, changes, add, start } = open();
  await add('a', 'k');
  await start();
  changes.get = () => Promise.reject(new QuorateError('permission-denied', 'no reads'));
  await expect(queue.remove('a')).rejects.toMatchObject({ code: 'permission-denied', outcome: 'unknown' });
});

it('`remove` rejects with the reason of its signal itself if it is aborted while it waits for a handler', async () => {
  const { queue, clock, add, start } = open();
  await add('a', 'k');
  await start();
  const [caller, reason] = [new AbortController(), new QuorateError('cancelled', 'by the caller')];
  clock.after(500, () => caller.abort(reason));
  await expect(drive(clock, queue.remove('a', { signal: caller.signal }), 100)).rejects.toBe(reason);
});

it('`retry` rejects without a warning if it is aborted while it waits for a handler', async () => {
  const { queue, clock, add, start, log } = open();
  await add('a');
  await start();
  await queue.cancel('a');
  const caller = new AbortController();
  clock.after(500, () => caller.abort());
  await expect(drive(clock, queue.retry('a', { signal: caller.signal }), 100)).rejects.toBeInstanceOf(Error);
  expect(log).not.toHaveBeenCalled();
});

it('`retryDead` retries a job that failed with only the message of a cancellation', async () => {
  const { queue, clock, add, inputs } = open({ maxAttempts: 1 });
  await add('ab');
  await queue.cancel('a');
  const { message } = (await queue.get('a'))!.error!;
  queue.work(() => Promise.reject(new Error(message)));
  await clock.run(100);
  await queue.pause();
  expect([await retryDead(queue), await inputs()]).toEqual([1, ['b']]);
});

it.each([undefined, 'keep'] as const)('refuses `maxDelayMs` with `ifWaiting: %s`', async (ifWaiting) => {
  const adding = open().queue.add(0, { key: 'k', delayMs: 1000, maxDelayMs: 5, ifWaiting });
  await expect(adding).rejects.toThrow("given with ifWaiting: 'replace'");
});

it('`maxDelayMs: 0` makes a debounced job due at once', async () => {
  const { queue } = open();
  const { id } = await queue.add(0, { key: 'k', delayMs: 1000, maxDelayMs: 0, ifWaiting: 'replace' });
  expect(await queue.get(id)).toMatchObject({ runAt: NOW });
});

describe('`health` reports no starved job', () => {
  it.each([
    [undefined, undefined],
    ['j', 'k'],
  ])('for a delayed job with the key %s and a due job with the key %s', async (delayed, due) => {
    const { queue, clock, add } = open();
    await queue.add(0, { id: 'a', key: delayed, delayMs: 9000 });
    await add('b', due);
    await clock.run(100);
    expect((await queue.health()).starved).toBeUndefined();
  });

  it('behind a job in backoff', async () => {
    const { queue, clock, add, start, end } = open();
    await add('ab', 'k');
    await start();
    await end('a', 'retry');
    await clock.run(100);
    expect((await queue.health()).starved).toBeUndefined();
  });

  it('for a parent that waits for a delayed child of its key', async () => {
    const { queue } = open();
    await queue.add(0, { key: 'k', children: [queue.child(1, { key: 'k', delayMs: 9000 })] });
    expect((await queue.health()).starved).toBeUndefined();
  });

  it('for a replaceable job with a distant `runAt`', async () => {
    const { queue, clock } = open();
    await queue.add(0, { key: 'k', runAt: NOW + 9000, ifWaiting: 'replace' });
    await clock.run(100);
    expect((await queue.health()).starved).toBeUndefined();
  });

  it('during the first postponement of a job from a backlog', async () => {
    const { queue, clock, add } = open();
    await add('a');
    await clock.run(5000);
    queue.work(() => Promise.reject(new RetryLaterError({ delayMs: 9000 })));
    await clock.run(100);
    expect((await queue.health()).starved).toBeUndefined();
  });

  it('beyond the tenth page', async () => {
    const { queue, engine, clock, add, changes } = open();
    changes.list = (name, page) => engine.list(name, { ...page, limit: 1 });
    await queue.addMany(range(10).map((input) => ({ input, key: 'k', delayMs: 9000 })));
    await add('a', 'k');
    await clock.run(100);
    expect((await queue.health()).starved).toBeUndefined();
  });
});

it('`whyWaiting` reports a blocked key only for the second queued job while the key has a free slot', async () => {
  const { queue, add, start } = open({ limits: { keyConcurrency: 2 } });
  await add('abc', 'k');
  await start();
  expect(await queue.whyWaiting((await queue.list('waiting')).jobs)).toEqual(['worker', 'key']);
});

it('`whyWaiting` does not report a blocked key for a postponed job ahead of more than 1,000 jobs', async () => {
  const { queue, engine, clock, add, start } = open();
  await add('a', 'k');
  await start();
  await engine.settle('q', [{ id: 'a', claim: 'c', type: 'retry', delayMs: 0, isUncounted: true }]);
  await clock.run(1);
  await queue.addMany(range(1001).map((input) => ({ input, key: 'k' })));
  expect(await queue.whyWaiting([(await queue.get('a'))!])).toEqual(['worker']);
});

it('a worker reports a failed job that its sweep removes together with cancelled jobs', async () => {
  const { queue, clock, add, start, end } = open({ keep: { dead: { maxAgeMs: 100 } } });
  const onError = vi.fn();
  await add('abc');
  await start();
  await end('a', 'dead');
  await queue.cancel(['b', 'c']);
  queue.work(() => {}, { onError });
  await clock.run(120_000);
  expect(onError.mock.calls).toMatchObject([[{ code: 'job-failed' }]]);
});

it.each([null, 0, false])('`get` returns the falsy result %s', async (result) => {
  const { queue, clock, add } = open();
  await add('a');
  queue.work(() => result);
  await clock.run(100);
  expect(await queue.get('a')).toMatchObject({ result });
});
