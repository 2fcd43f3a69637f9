import { describe, expect, expectTypeOf, it, vi } from 'vitest';
import { z } from 'zod';
import { QuorateError } from '../../../src/entries/core.ts';
import type { JobEngine, JobOptions, QueueOptions } from '../../../src/entries/jobs.ts';
import { unavailable, never, range, World } from './world.ts';
import { manyJobs, MIB, recordingAdd } from './adding-fixtures.ts';

describe('job inputs', () => {
  it("are validated by `add`, and handlers receive the schema's output", async () => {
    const world = new World();
    const queue = world.open().queue('q', { input: z.object({ at: z.string().transform((text) => new Date(text)) }) });
    const refusal = { code: 'invalid-input', outcome: 'failed', message: expect.stringContaining('at') };
    await expect(queue.add({ at: 1 } as never)).rejects.toMatchObject(refusal);
    const { id } = await queue.add({ at: '2027-01-01' });
    queue.work(({ input }) => (expectTypeOf(input.at).toEqualTypeOf<Date>(), input.at.getUTCFullYear()));
    expect(await queue.result(id)).toBe(2027);
    expect(await queue.get(id)).toMatchObject({
      input: { at: '2027-01-01' },
      state: 'done',
      attempts: 1,
      result: 2027,
    });
    expect(await queue.counts()).toMatchObject({ waiting: 0, done: 1 });
  });

  it("are dead-lettered if the worker's schema rejects them", async () => {
    const world = new World();
    const handler = vi.fn();
    world.open().queue('q', { input: z.number(), maxAttempts: 1 }).work(handler);
    const queue = world.open().queue('q');
    await queue.add('one', { id: 'a' });
    await world.run();
    expect(await queue.get('a')).toMatchObject({ state: 'dead', input: 'one', error: { code: 'invalid-input' } });
    expect(handler).not.toHaveBeenCalled();
  });

  it('are limited to 1 MiB, and to values that survive JSON encoding', async () => {
    const queue = new World().open().queue('q');
    await queue.add('x'.repeat(MIB - 2));
    await expect(queue.add('x'.repeat(MIB - 1))).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
    await expect(queue.add('€'.repeat(MIB / 2))).rejects.toMatchObject({ code: 'too-large' });
    for (const input of [1n, new Map(), NaN])
      await expect(queue.add({ input })).rejects.toMatchObject({ code: 'not-encodable' });
    for (const input of [undefined, null, '', 0, '\0\ud800'])
      expect((await queue.get((await queue.add(input)).id))!.input).toBe(input);
  });

  it('time out if validation hangs, so that later jobs are not blocked', async () => {
    const world = new World();
    const jobs = world.open();
    const stuck = jobs.queue('q', { input: z.any().refine(never) }).add(1);
    await expect(world.end(stuck, 1000)).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' });
    expect(await world.end(jobs.queue('q').add(2), 1000)).toMatchObject({ isNew: true });
  });
});

describe('option validation', () => {
  it.each<JobOptions>([
    { id: '' },
    { id: 'x'.repeat(256) },
    { id: '€'.repeat(86) },
    { id: 1 as never },
    { key: 'a\0' },
    { key: '\ud800' },
    { priority: 1001 },
    { priority: -1001 },
    { priority: 0.5 },
    { delayMs: -1 },
    { delayMs: Infinity },
    { runAt: new Date(NaN) },
    { runAt: '2027' as never },
    { children: [1 as never] },
  ])('rejects the job options %j', async (options) => {
    const queue = new World().open().queue('q');
    await expect(queue.add(1, options)).rejects.toMatchObject({ code: 'invalid-option' });
    expect((await queue.counts()).waiting).toBe(0);
  });

  it.each<QueueOptions>([
    { input: {} as never },
    { maxAttempts: 0 },
    { backoffMs: -1 },
    { timeoutMs: 0 },
    { maxJobs: 0 },
    { limits: { concurrency: 0 } },
    { limits: { keyConcurrency: 1.5 } },
    { limits: { rate: { limit: 1 } as never } },
    { limits: { keyRate: { limit: 0, windowMs: 1 } } },
    { keep: { done: { maxCount: -1 } } },
  ])('rejects the queue options %j', (options) => {
    expect(() => new World().open().queue('q', options)).toThrow(expect.objectContaining({ code: 'invalid-option' }));
  });

  it('accepts values at their limits, and rejects values beyond them', async () => {
    const jobs = new World().open();
    const queue = jobs.queue('q'.repeat(64), { maxAttempts: Infinity, timeoutMs: Infinity, maxJobs: Infinity });
    await queue.add(1, { id: '€'.repeat(85), key: 'k'.repeat(255), priority: -1000 });
    await queue.work(() => {}, { concurrency: 10_000, ttlMs: 100 }).close();
    await queue.list('dead', { limit: 1000 });
    await expect(queue.list('dead', { limit: 1001 })).rejects.toMatchObject({ code: 'invalid-option' });
    await expect(queue.list('failed' as never)).rejects.toMatchObject({ code: 'invalid-option' });
    for (const name of ['', 'q'.repeat(65), 'a b', 'a:b']) expect(() => jobs.queue(name)).toThrow('name of the queue');
    for (const options of [{ concurrency: 10_001 }, { ttlMs: 99 }])
      expect(() => queue.work(() => {}, options)).toThrow(Object.keys(options)[0]);
  });

  it('accepts `query` only if the engine supports transactions', async () => {
    const [world, query, add] = [new World(), vi.fn(), vi.fn().mockRejectedValue(unavailable())];
    await expect(world.open().queue('q').add(1, { query })).rejects.toMatchObject({ code: 'invalid-option' });
    const queue = world.open({ add, caps: { ...world.model.caps, transactions: true } }).queue('q');
    await expect(queue.add(1, { query })).rejects.toMatchObject({ code: 'unavailable' });
    expect(add).toHaveBeenCalledExactlyOnceWith(expect.anything(), expect.objectContaining({ query }));
  });
});

describe('add', () => {
  it('ignores a duplicate id, and keeps the first job', async () => {
    const queue = new World().open().queue('q');
    const added = await Promise.all([queue.add(1, { id: 'a' }), queue.add(2, { id: 'a' })]);
    expect(added).toEqual([true, false].map((isNew) => ({ id: 'a', isNew })));
    expect((await queue.get('a'))!.input).toBe(1);
  });

  it('preserves the order of unawaited calls despite slow validation and failed requests', async () => {
    const [world, { requests, add }] = [new World(), recordingAdd()];
    const jobs = world.open({ add: vi.fn(add).mockRejectedValueOnce(unavailable()) });
    const slow = jobs.queue('q', { input: z.number().refine((n) => world.sleep(50 - n).then(() => n !== 2)) });
    const added = [slow.add(1), slow.add(2), jobs.queue('q').addMany([{ input: 3 }, { input: 4 }])];
    const ended = Promise.allSettled(added);
    await world.run(60);
    await world.end(Promise.all([ended, jobs.queue('q').add(5)]));
    expect(requests).toEqual([[1, 3, 4], [5]]);
  });

  it('returns to each caller in a batch the results for its own jobs', async () => {
    const queue = new World().open().queue('q');
    const calls = ['abc', 'cd', 'eaf'].map((ids) => queue.addMany([...ids].map((id) => ({ id, input: 1 }))));
    const fresh = (await Promise.all(calls)).map((added) =>
      added
        .filter(({ isNew }) => isNew)
        .map(({ id }) => id)
        .join(''),
    );
    expect(fresh).toEqual(['abc', 'd', 'ef']);
  });

  it('continues a batched request when one of its callers aborts', async () => {
    const world = new World();
    const leaving = new AbortController();
    const add = vi.fn(world.model.add.bind(world.model)).mockRejectedValueOnce(unavailable());
    const queue = world.open({ add }).queue('q');
    const ends = Promise.allSettled([queue.add(1, { signal: leaving.signal }), queue.add(2), queue.add(3)]);
    await world.run();
    leaving.abort('enough');
    expect(await world.end(ends)).toMatchObject([{ reason: 'enough' }, { value: {} }, { value: {} }]);
  });

  it('refuses only the callers whose queue is full', async () => {
    const jobs = new World().open();
    const [small, large] = [jobs.queue('small', { maxJobs: 2 }), jobs.queue('large')];
    const ends = await Promise.allSettled([small.add(1), small.add(2), small.add(3), large.add(4)]);
    const full = { reason: { code: 'queue-full', outcome: 'failed', message: expect.stringContaining('maxJobs') } };
    expect(ends).toMatchObject([{ value: {} }, { value: {} }, full, { value: {} }]);
  });

  it('reports `queue-full` with outcome `unknown` after a lost response, and adds jobs that fit', async () => {
    const world = new World();
    const add = vi.fn<JobEngine['add']>((jobs) => world.model.add(jobs)).mockRejectedValueOnce(unavailable());
    const small = world.open({ add }).queue('small', { maxJobs: 1 });
    const ends = await world.end(Promise.allSettled([small.add(1), small.add(2)]));
    expect(ends).toMatchObject([{ value: {} }, { reason: { code: 'queue-full', outcome: 'unknown' } }]);
  });

  it('reports `queue-full` with outcome `failed` if the earlier attempt was never sent', async () => {
    const world = new World();
    const add = vi.fn<JobEngine['add']>((jobs) => world.model.add(jobs)).mockRejectedValueOnce(unavailable('failed'));
    const added = world
      .open({ add })
      .queue('small', { maxJobs: 1 })
      .addMany([{ input: 1 }, { input: 2 }]);
    await expect(world.end(added)).rejects.toMatchObject({ code: 'queue-full', outcome: 'failed' });
  });

  it('still sends jobs with other keys while a transaction blocks one job', async () => {
    const [world, free, { requests, add }] = [new World(), Promise.withResolvers<void>(), recordingAdd()];
    const held: JobEngine['add'] = async (jobs, options) => {
      if (jobs.some(({ id }) => id === 'held')) {
        if (options?.givesWay === true) throw new QuorateError('conflict', 'held');
        await free.promise;
      }
      return add(jobs);
    };
    const jobs = world.open({ add: held });
    const queue = jobs.queue('q');
    void queue.add(1, { id: 'held', key: 'k' });
    await world.run();
    void queue.add(2, { key: 'j', children: [queue.child(0, { key: 'k' })] });
    void queue.add(3, { key: 'j' });
    void queue.add(4, { key: 'other' });
    await world.run();
    const closing = jobs.close();
    await world.run();
    free.resolve();
    await closing;
    expect(requests).toEqual([[4], [1], [2, 3]]);
  });

  it('adds a job only once when the response is lost', async () => {
    const world = new World();
    const add = vi.fn<JobEngine['add']>((jobs) => world.model.add(jobs));
    add.mockImplementationOnce((jobs) => world.model.add(jobs).then(never));
    const queue = world.open({ add }).queue('q');
    expect(await world.end(queue.add(1), 1000)).toMatchObject({ isNew: true });
    expect((await queue.counts()).waiting).toBe(1);
  });

  it('times out after `timeoutMs`, with the last error as the cause', async () => {
    const world = new World();
    const added = world
      .open({ add: () => Promise.reject(unavailable()) })
      .queue('q')
      .add(1);
    await expect(world.end(added, 1000)).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'unknown',
      cause: unavailable(),
    });
  });

  it('neither sends nor retries a job whose caller aborted', async () => {
    const [world, { requests, add }, controller] = [new World(), recordingAdd(), new AbortController()];
    const queue = world.open({ add: vi.fn(add).mockRejectedValueOnce(unavailable()) }).queue('q');
    const first = queue.add(1, { signal: controller.signal }).catch((error: unknown) => error);
    await world.run();
    const second = queue.add(2, { signal: controller.signal }).catch((error: unknown) => error);
    controller.abort('enough');
    expect([await first, await second]).toEqual(['enough', 'enough']);
    await world.end(queue.add(3));
    expect(requests).toEqual([[3]]);
  });

  it('needs only a few requests to reject a burst of jobs for a full queue', async () => {
    const world = new World();
    const add = vi.fn(world.model.add.bind(world.model));
    const jobs = world.open({ add });
    const queue = jobs.queue('q', { maxJobs: 10 });
    const burst = range(200).map((n) => queue.add(n, { id: `${n}` }));
    const ends = await Promise.allSettled([...burst, queue.add(0, { id: '0' }), jobs.queue('other').add(0)]);
    expect(ends.map((end) => ('value' in end ? end.value.isNew : (end.reason as { code: string }).code))).toEqual([
      ...range(200).map((n) => n < 10 || 'queue-full'),
      false,
      true,
    ]);
    expect(add.mock.calls.length).toBeLessThan(30);
  });

  it('is flushed by `close`, after which calls fail with `closed`', async () => {
    const [world, { requests, add }] = [new World(), recordingAdd()];
    const jobs = world.open({ add: vi.fn(add).mockRejectedValueOnce(unavailable()) });
    const queue = jobs.queue('q');
    await world.end(Promise.all([queue.add(1), jobs.close()]));
    expect(requests).toEqual([[1]]);
    for (const call of [() => queue.add(2), () => queue.counts()])
      await expect(call()).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
    await expect(queue.result('a')).rejects.toMatchObject({ code: 'closed' });
    expect(() => queue.work(() => {})).toThrow('closed');
  });
});

describe('addMany', () => {
  it.each([2, 1001])('adds none of %i jobs if the last job is invalid', async (count) => {
    const queue = new World().open().queue('q', { input: z.number().max(count - 2) });
    await expect(queue.addMany(manyJobs(count))).rejects.toMatchObject({ code: 'invalid-input' });
    expect((await queue.counts()).waiting).toBe(0);
  });

  it('reports how many jobs were added before a batch failed', async () => {
    const added = new World().open().queue('q', { maxJobs: 1000 }).addMany(manyJobs(1001));
    const message = expect.stringContaining('the first 1000 of 1001') as string;
    await expect(added).rejects.toMatchObject({ code: 'queue-full', outcome: 'unknown', message });
  });
});

it('`add` preserves the order of same-key jobs that wait for different open transactions', async () => {
  const world = new World();
  const engine = recordingAdd();
  const commits = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const add: JobEngine['add'] = async (jobs, options) => {
    const commit = commits[Number(jobs[0]!.input)];
    if (commit && options?.givesWay) throw new QuorateError('conflict', 'a transaction has the id');
    await commit?.promise;
    return engine.add(jobs, options);
  };
  const queue = world.open({ add }).queue('q');
  const added: Promise<unknown>[] = [];
  const send = (input: number, key: string) => {
    added.push(queue.add(input, { key }));
    return world.run(20);
  };
  await send(0, 'k');
  await send(1, 'k');
  commits[0]!.resolve();
  await world.run(20);
  await send(2, 'k');
  await send(3, 'other');
  commits[1]!.resolve();
  await world.end(Promise.all(added));
  expect(engine.requests.flat()).toEqual([0, 3, 1, 2]);
});
