import { describe, expect, it, vi } from 'vitest';
import { Jobs, type JobEngine, type NewJob } from '../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { changeJobs, requireQueue, retryDead } from '../../../src/services/jobs/operate.ts';
import { examineQueues } from '../../../src/services/jobs/problems.ts';
import { ModelEngine } from './model-engine.ts';
import { unavailable, never, range, World } from './world.ts';
import { resolveQueueRules } from '../../../src/services/jobs/rules.ts';

it("a parent job receives its children's results after one child is retried", async () => {
  const [clock, onError] = [new VirtualClock(), vi.fn()];
  const jobs = new Jobs(new ModelEngine(clock), { clock, onError });
  const [sums, squares] = [jobs.queue<null, number>('sums'), jobs.queue<number, number>('squares')];
  squares.work(({ input, attempt }) => (input === 3 && attempt === 1 ? Promise.reject(new Error('once')) : input ** 2));
  sums.work(async (job) => (await job.children()).reduce((sum, child) => sum + (child as { value: number }).value, 0));
  const children = [1, 2, 3].map((n) => squares.child(n, { key: 'k' }));
  const result = sums.add(null, { children }).then(({ id }) => sums.result(id));
  await clock.run(2000);
  expect(await result).toBe(14);
  expect(onError).toHaveBeenCalledOnce();
  await jobs.close();
});

describe('child jobs', () => {
  it('appear as rejected to their parent if they are dead or removed', async () => {
    const world = new World();
    const jobs = world.open();
    const [parents, parts] = [jobs.queue('parents'), jobs.queue<string>('parts', { maxAttempts: 1 })];
    await parents.add(null, {
      id: 'p',
      children: [parts.child('bad'), parts.child('late', { delayMs: 1e6 }), parts.child('ok')],
    });
    parts.work(({ input }) => (input === 'bad' ? Promise.reject(new Error('broken')) : input));
    parents.work(async (job) => (await job.children()).map((end) => ('value' in end ? end.value : String(end.reason))));
    await world.run();
    expect(await parents.get('p')).toMatchObject({ state: 'waiting', runAt: null });
    await parts.remove((await parts.list('waiting')).jobs[0]!.id);
    expect(await parents.result('p')).toEqual([
      expect.stringContaining('broken'),
      expect.stringContaining('removed'),
      'ok',
    ]);
  });

  it('can reuse one draft, and return results that span several pages', async () => {
    const queue = new World().open().queue<boolean>('q');
    const child = queue.child(false);
    await queue.add(true, { id: 'p', children: range(5).map(() => child) });
    queue.work(async (job) => (job.input ? (await job.children()).length : 'x'.repeat(1e6)));
    expect(await queue.result('p')).toBe(5);
  });

  it('keep their order across pages of results', async () => {
    const world = new World();
    const childOutcomes: JobEngine['childOutcomes'] = async (queue, id, from) =>
      (await world.model.childOutcomes(queue, id, from)).slice(0, 2);
    const queue = world.open({ childOutcomes }).queue('q');
    await queue.add(null, { id: 'p', children: range(5).map((n) => queue.child(n)) });
    queue.work((job) => job.input ?? job.children());
    expect(await queue.result('p')).toEqual(range(5).map((value) => ({ status: 'fulfilled', value })));
  });

  it('get new ids and groups at every depth each time their draft is reused', async () => {
    const sent: NewJob[] = [];
    const queue = new World().open({ add: async (jobs) => jobs.map((job) => sent.push(job) > 0) }).queue('q');
    const child = queue.child(1, { children: [queue.child(2)] });
    for (const _ of range(3)) await queue.add(0, { children: [child] });
    const namesOf = ({ id, children }: NewJob): string[] =>
      children ? [id, children.group, ...children.jobs.flatMap(namesOf)] : [id];
    expect(new Set(sent.flatMap(namesOf)).size).toBe(15);
  });
});

describe('queue.result', () => {
  it('resolves as soon as another process completes the job, or if it is already done', async () => {
    const world = new World();
    const queue = world.open().queue('q');
    await queue.addMany([
      { input: 1, id: 'a' },
      { input: undefined, id: 'b' },
    ]);
    const results = Promise.all(['a', 'a', 'b'].map((id) => queue.result(id)));
    await world.run();
    world
      .open()
      .queue('q')
      .work(({ input }) => input);
    expect(await results).toEqual([1, 1, undefined]);
    expect(await queue.result('a')).toBe(1);
  });

  it('rejects for an unknown or removed job, and after `timeoutMs`', async () => {
    const world = new World();
    const queue = world.open().queue('q');
    await expect(queue.result('a')).rejects.toMatchObject({ code: 'not-found' });
    await queue.add(1, { id: 'a' });
    await expect(world.end(queue.result('a', { timeoutMs: 500 }))).rejects.toMatchObject({ code: 'timeout' });
    await expect(Promise.all([queue.result('a'), world.run().then(() => queue.remove('a'))])).rejects.toMatchObject({
      code: 'not-found',
    });
  });

  it('gives each concurrent caller the result for its own queue and job', async () => {
    const world = new World();
    const jobs = world.open();
    const queues = ['x', 'y', 'z'].map((name) => jobs.queue(name));
    const ids = ['a', 'b', 'c'];
    for (const queue of queues) await queue.addMany(ids.map((id, at) => ({ id, input: 0, delayMs: 300 - 100 * at })));
    const results = Promise.all(queues.flatMap((queue) => ids.map((id) => queue.result(id))));
    for (const queue of queues) queue.work((job) => job.queue + job.id);
    expect((await world.end(results)).join(' ')).toBe('xa xb xc ya yb yc za zb zc');
  });

  it('keeps waiting if a dead job is retried before it can be read', async () => {
    const world = new World();
    const queue = world.open({ states: async () => ['dead'] }).queue('q');
    await queue.add(1, { id: 'a', delayMs: 500 });
    queue.work(() => 7);
    expect(await world.end(queue.result('a'))).toBe(7);
  });

  it('survives an outage, and reports the outage as the cause if it times out', async () => {
    const world = new World();
    const changes: Partial<JobEngine> = { states: () => Promise.reject(unavailable()) };
    const queue = world.open(changes).queue('q');
    await queue.add(1, { id: 'a' });
    queue.work(() => 7);
    const patient = queue.result('a');
    await expect(world.end(queue.result('a', { timeoutMs: 60_000 }), 5000)).rejects.toMatchObject({
      code: 'timeout',
      cause: unavailable(),
    });
    delete changes.states;
    expect(await world.end(patient)).toBe(7);
  });

  it('reads at most 16 jobs at a time, so that large results do not starve other calls', async () => {
    const world = new World();
    const get = vi.fn(never).mockImplementationOnce(world.model.get.bind(world.model) as never);
    const queue = world.open({ get }).queue('q');
    const added = await queue.addMany(range(100).map((input) => ({ input })));
    queue.work(() => {}, { concurrency: 100 });
    await world.run();
    void Promise.allSettled(added.map(({ id }) => queue.result(id)));
    await world.run();
    expect(get).toHaveBeenCalledTimes(1 + 16);
  });

  it('shares one watch among callers, even across separate `jobs.queue()` calls', async () => {
    const [world, watch] = [new World(), vi.fn(() => () => {})];
    const jobs = world.open({ watch });
    await Promise.allSettled(range(3).map(() => jobs.queue('q').result('a')));
    expect(watch).toHaveBeenCalledOnce();
  });

  it.each([
    ['too-large', 'x'.repeat(1024 ** 2)],
    ['not-encodable', 1n],
  ])('rejects if the result is %s, and the job is not run again', async (code, result) => {
    const world = new World();
    const queue = world.open().queue('q');
    await queue.add(1, { id: 'a' });
    queue.work(() => result);
    await expect(queue.result('a')).rejects.toMatchObject({ code: 'job-failed', cause: { code } });
    await world.run();
    expect(await queue.get('a')).toMatchObject({ state: 'done', attempts: 1 });
    expect(world.reports).toMatchObject([{ code, id: 'a' }]);
  });
});

describe('queue administration', () => {
  it('pauses and resumes all workers', async () => {
    const [world, handler] = [new World(), vi.fn()];
    world.open().queue('q').work(handler);
    const jobs = world.open();
    const queue = jobs.queue('q');
    await queue.pause();
    await queue.add(1);
    await world.run(6000);
    expect(await queue.counts()).toMatchObject({ isPaused: true, waiting: 1, oldestMs: 6000 });
    expect(await jobs.queues()).toEqual(['q']);
    await queue.resume();
    await world.run();
    expect(handler).toHaveBeenCalledOnce();
  });

  it('retries the dead jobs of all pages in the order in which they died', async () => {
    const world = new World();
    const queue = world
      .open({ list: (name, page) => world.model.list(name, { ...page, limit: 2 }) })
      .queue('q', { maxAttempts: 1 });
    await queue.addMany(range(5).map((input) => ({ input, key: 'k' })));
    const seen: unknown[] = [];
    queue.work(({ input, token }) => (token === 1 ? Promise.reject(new Error('a bug')) : seen.push(input)));
    await world.run(100);
    expect(await retryDead(queue)).toBe(5);
    await world.run(100);
    expect(seen).toEqual(range(5));
  });

  it('changes no jobs if any given id is missing or in the wrong state', async () => {
    const queue = new World().open().queue('q');
    await queue.addMany(['a', 'b', 'c'].map((id) => ({ id, input: 1 })));
    await expect(changeJobs(queue, 'remove', ['a', 'b', 'typo'])).rejects.toThrow('has no job typo');
    await expect(changeJobs(queue, 'retry', ['a'])).rejects.toThrow('that job is waiting');
    expect(await changeJobs(queue, 'remove', ['a', 'b'])).toEqual({ removed: 2 });
  });

  it('`examineQueues` reports the counts of each queue once', async () => {
    const jobs = new World().open();
    for (const n of range(9)) await jobs.queue(`q${n}`).addMany(range(n + 1).map((input) => ({ input })));
    expect(await examineQueues(jobs.engine, new AbortController().signal)).toMatchObject(
      range(9).map((n) => ({ name: `q${n}`, waiting: n + 1 })),
    );
  });

  it('lists jobs in pages, and removes more than 1,000 jobs in batches', async () => {
    const world = new World();
    const remove = vi.fn<JobEngine['remove']>((queue, ids) => world.model.remove(queue, ids));
    const queue = world.open({ remove }).queue('q');
    const ids = (await queue.addMany(range(1001).map((input) => ({ input })))).map(({ id }) => id);
    expect((await queue.list('waiting')).jobs).toHaveLength(100);
    const { next } = await queue.list('waiting', { limit: 1000 });
    expect(await queue.list('waiting', { after: next })).toMatchObject({ jobs: [{}], next: null });
    expect(await queue.remove([...ids, ids[0]!, 'nobody'])).toBe(1001);
    expect(remove.mock.calls.map(([, ids]) => ids.length)).toEqual([2, 1000]);
  });
});

describe('finished jobs', () => {
  it('are removed by count and age, and the removal of dead jobs is reported', async () => {
    const world = new World();
    const keep = { done: { maxCount: 2, maxAgeMs: 10_000 }, dead: { maxAgeMs: 20_000 } };
    const queue = world.open().queue<number>('q', { keep, maxAttempts: 1 });
    await queue.addMany(range(6).map((input) => ({ input, id: String(input) })));
    queue.work(({ input }) => (input === 0 ? Promise.reject(new Error('broken')) : input));
    await world.run(1500);
    expect((await queue.list('done')).jobs.map(({ id }) => id)).toEqual(['5', '4']);
    await world.run(15_000);
    expect(await queue.counts()).toMatchObject({ done: 0, dead: 1 });
    await world.run(20_000);
    expect(await queue.counts()).toMatchObject({ dead: 0 });
    expect(world.reports[1]!.message).toContain('1 dead jobs were removed');
    expect((await queue.add(1, { id: '5' })).isNew).toBe(true);
  });

  it('are swept repeatedly until none remain, even after a sweep fails', async () => {
    const world = new World();
    const sweep = vi.fn<JobEngine['sweep']>().mockResolvedValue(0).mockRejectedValueOnce(unavailable());
    sweep.mockResolvedValueOnce(1000).mockResolvedValueOnce(1000);
    world
      .open({ sweep })
      .queue('q')
      .work(() => {});
    await world.run(63_000);
    expect(world.reports).toMatchObject([{ code: 'unavailable' }]);
    const done = { state: 'done', maxAgeMs: 86_400_000, maxCount: 2 ** 31 - 1 };
    expect(sweep.mock.calls.map(([, rule]) => rule)).toEqual([
      done,
      done,
      done,
      done,
      { state: 'dead', maxAgeMs: 30 * 86_400_000, maxCount: 2 ** 31 - 1 },
    ]);
  });

  it.each([
    [{}, 1],
    [{ maxCount: 9 }, 3],
  ])('with `keep.dead` set to %j, dead jobs are swept %i times in three busy seconds', async (dead, times) => {
    const world = new World();
    const sweep = vi.fn<JobEngine['sweep']>().mockResolvedValue(0);
    const queue = world.open({ sweep }).queue('q', { keep: { dead } });
    await queue.addMany(Array.from({ length: 9 }, (_, input) => ({ input })));
    queue.work(() => world.sleep(400));
    await world.run(3500);
    expect(sweep.mock.calls.filter(([, { state }]) => state === 'dead')).toHaveLength(times);
  });
});

it.each([
  ['done', 'maxAgeMs'],
  ['done', 'maxCount'],
  ['dead', 'maxAgeMs'],
  ['dead', 'maxCount'],
] as const)('setting only `keep.%s.%s` leaves the other retention limits at their defaults', (state, limit) => {
  const expected = {
    done: { maxAgeMs: 86_400_000, maxCount: 2 ** 31 - 1 },
    dead: { maxAgeMs: 30 * 86_400_000, maxCount: 2 ** 31 - 1 },
  };
  expected[state][limit] = 7;
  expect(resolveQueueRules('q', { keep: { [state]: { [limit]: 7 } } }).keep).toEqual(expected);
});

describe('a parent job', () => {
  it.each([{ delayMs: 1 }, { runAt: 1 }])('cannot be delayed with %j', (delay) => {
    const queue = new World().open().queue('q');
    expect(() => queue.child(0, { ...delay, children: [queue.child(1)] })).toThrow(/delay the children/);
  });

  it('has at most 999 children', () => {
    const queue = new World().open().queue('q');
    const child = queue.child(1);
    queue.child(0, { children: range(999).map(() => child) });
    expect(() => queue.child(0, { children: range(1000).map(() => child) })).toThrow(/exceed/);
  });

  it.each([
    ['is removed while reading them', [], { error: { code: 'lease-lost' } }],
    [
      'gets over 128 MiB of results',
      new Array<string>(129).fill('1'.padEnd(2 ** 20)),
      { error: { code: 'too-large' } },
    ],
    [
      'has a child whose result was not kept',
      ['{"error":{"message":"no room"}}'],
      { result: [{ status: 'rejected' }] },
    ],
  ])("sees an error for its children's results if it %s", async (_, outcomes, end) => {
    const world = new World();
    const childOutcomes = vi
      .fn<JobEngine['childOutcomes']>()
      .mockResolvedValueOnce(outcomes.map((outcome) => ({ state: 'done', outcome })));
    const queue = world.open({ childOutcomes }).queue('q', { maxAttempts: 1 });
    await queue.add(0, { id: 'p', children: [queue.child(1)] });
    queue.work(async (job) => (await job.children()).map(({ status }) => ({ status })));
    await world.run();
    expect(await queue.get('p')).toMatchObject(end);
  });
});

it('`requireQueue` finds a queue by its jobs when the queue list is truncated', async () => {
  const jobs = new World().open({ queues: async () => range(1000).map(String) });
  await jobs.queue('late').add(1);
  expect((await requireQueue(jobs, 'late')).name).toBe('late');
  await expect(requireQueue(jobs, 'misspelt')).rejects.toMatchObject({ code: 'not-found' });
});

it('the default `maxBackoffMs` is raised to match a longer `backoffMs`', () => {
  expect(resolveQueueRules('q', { backoffMs: 900_000 }).maxBackoffMs).toBe(900_000);
});
