import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { Fence, type Fenced, type Task } from '../../../../src/entries/coordination.ts';
import { reasonOf, seededRandom } from '../../../../src/entries/core.ts';
import { skewedClock, YEAR_MS } from '../../../support/skewed-clock.ts';
import { Owners } from '../owners.ts';
import { forever, open, work } from './tasks-fixtures.ts';

describe('tasks', () => {
  it('are run by a worker, which stores their result', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    expect(await tasks.add('double 7', 7)).toBe(true);
    work(owners.open(), ({ input }) => (input as number) * 2);
    await owners.run(100);
    expect(await tasks.get('double 7')).toMatchObject({ state: 'done', result: 14, attempts: 1 });
  });

  it('can be serialized as JSON and checked by a fence', async () => {
    const owners = new Owners();
    const fence = new Fence();
    work(owners.open(), (task) => fence.check(JSON.parse(JSON.stringify(task)) as Fenced));
    await open(owners.open()).add('a', 1);
    await owners.run(100);
    expect(fence.state).toMatchObject({ engine: owners.open().engine });
  });

  it('start immediately on an idle worker', async () => {
    const owners = new Owners();
    const begun: number[] = [];
    work(owners.open(), () => void begun.push(owners.clock.now()));
    await owners.run(5000);
    await open(owners.open()).add('a', 1);
    await owners.run(50);
    expect(begun).toEqual([5000]);
  });

  it('are deduplicated by id, even after they complete', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    const run: string[] = [];
    const added = await Promise.all([tasks.add('a', 1), open(owners.open()).add('a', 1)]);
    work(owners.open(), ({ id }) => void run.push(id));
    await owners.run(100);
    added.push(await tasks.add('a', 1));
    await owners.run(20_000);
    expect([added.sort(), run]).toEqual([[false, false, true], ['a']]);
  });

  it('do not start before `runAt`', async () => {
    const owners = new Owners();
    const run: (readonly [string, number])[] = [];
    await open(owners.open()).add('late', 1, { runAt: 60_000 });
    await open(owners.open()).add('early', 1, { runAt: new Date(30_000) });
    work(owners.open(), ({ id }) => void run.push([id, Math.floor(owners.clock.wall())]));
    await owners.run(100_000);
    expect(run).toEqual([
      ['early', 30_000],
      ['late', 60_000],
    ]);
  });

  it('run even if the clock was a year ahead when they were added', async () => {
    const owners = new Owners();
    const clock = skewedClock(owners.clock);
    const tasks = open(owners.open({ clock }));
    await tasks.add('before', 1);
    clock.aheadMs = YEAR_MS;
    await tasks.add('during', 1);
    clock.aheadMs = 0;
    work(owners.open(), () => {});
    await owners.run(100);
    expect(await tasks.get('during')).toMatchObject({ state: 'done' });
  });

  it('run even if the clock was set back before they were added', async () => {
    const owners = new Owners();
    const clock = skewedClock(owners.clock);
    clock.aheadMs = YEAR_MS;
    const tasks = open(owners.open({ clock }));
    await tasks.add('before', 1);
    clock.aheadMs = 0;
    await tasks.add('after', 1);
    work(owners.open(), () => {});
    await owners.run(100);
    expect(await tasks.get('after')).toMatchObject({ state: 'done' });
  });

  it("run when the worker's clock permanently jumps forward to their `runAt`", async () => {
    const owners = new Owners();
    const clock = skewedClock(owners.clock);
    const tasks = open(owners.open());
    await tasks.add('a', 1, { runAt: YEAR_MS });
    work(owners.open({ clock }), () => {});
    await owners.run(100);
    clock.aheadMs = YEAR_MS;
    await owners.run(30_000);
    expect(await tasks.get('a')).toMatchObject({ state: 'done' });
  });

  it("are spread over workers, within each worker's concurrency limit", async () => {
    const owners = new Owners();
    const run: string[] = [];
    const running = [0, 0, 0];
    let most = 0;
    running.forEach((_, worker) =>
      work(
        owners.open(),
        async ({ id }) => {
          run.push(id);
          most = Math.max(most, ++running[worker]!);
          await new Promise<void>((resolve) => void owners.clock.after(50, resolve));
          running[worker]!--;
        },
        { concurrency: 2, random: seededRandom(worker) },
      ),
    );
    const ids = Array.from({ length: 60 }, (_, id) => `${id}`);
    await Promise.all(ids.map((id) => open(owners.open()).add(id, id)));
    await owners.run(5000);
    expect([run.sort(), most]).toEqual([ids.sort(), 2]);
  });

  it('are retried with backoff, then marked as failed and kept for a manual retry', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    const begun: number[] = []; // in seconds
    await tasks.add('a', 1);
    const fail = (): never => {
      begun.push(Math.round(owners.clock.now() / 100) / 10);
      throw new Error('no paper');
    };
    const stop = work(owners.open(), fail, { maxAttempts: 3, random: () => 0.5 });
    await owners.run(60_000);
    expect(begun).toEqual([0, 0.8, 2.3]); // three quarters of 1 s, and of 2 s
    expect(await tasks.failed()).toMatchObject([{ id: 'a', state: 'failed', attempts: 3, error: 'no paper' }]);
    await stop();
    work(owners.open(), () => 'printed');
    expect([await tasks.retry('a'), await tasks.retry('a')]).toEqual([true, false]);
    await owners.run(100);
    expect([await tasks.failed(), (await tasks.get('a'))?.result]).toEqual([[], 'printed']);
  });

  it.each([
    ['retried', () => Promise.reject(new Error('no paper')), { attempts: 2 }],
    ['deleted', () => 'printed', null],
  ])('are %s even when due in the same millisecond as the worker liveness check', async (_, end, left) => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await tasks.add('a', 1);
    const handler = async ({ attempt }: Task): Promise<unknown> => {
      if (attempt > 1) return forever();
      await sleepInBackground(owners.clock, 200 - owners.clock.now());
      return end();
    };
    work(owners.open(), handler, { retryMs: 800, keepMs: 800, random: () => 0.5 });
    await owners.run(20_000);
    expect(await tasks.get('a')).toEqual(left && expect.objectContaining(left));
  });

  it('are retried after a handler timeout, without blocking other tasks', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    for (const id of ['a', 'b']) await tasks.add(id, 1);
    const reasons: unknown[] = [];
    const handler = async ({ id, attempt, signal }: Task): Promise<string> => {
      if (attempt > 1 || id === 'b') return 'done';
      signal.addEventListener('abort', () => reasons.push(signal.reason));
      return forever();
    };
    const stop = new AbortController();
    void open(owners.open()).work(handler, { timeoutMs: 3000, signal: stop.signal });
    await owners.run(4400);
    expect(reasons).toEqual([expect.objectContaining({ code: 'timeout' })]);
    expect(await tasks.get('a')).toMatchObject({
      state: 'waiting',
      error: expect.stringContaining('timeoutMs (3000 ms)'),
    });
    expect(await tasks.get('b')).toMatchObject({ state: 'done' });
    await owners.run(2000);
    expect(await tasks.get('a')).toMatchObject({ state: 'done', attempts: 2 });
    stop.abort();
  });

  it.each([
    ['is too large', 'x'.repeat(2_000_000), 'the value has 2000'],
    ['has a bigint', 1n, 'bigint'],
    ['has a Map', new Map([[1, 2]]), 'Map'],
  ])('run once, and keep the reason, if their result %s', async (_, result, reason) => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await tasks.add('a', 1);
    work(owners.open(), () => result);
    await owners.run(1000);
    expect(await tasks.get('a')).toMatchObject({ state: 'done', attempts: 1, error: expect.stringContaining(reason) });
  });

  it("can be removed while running, which fails the handler's next checkpoint", async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    const errors: unknown[] = [];
    await tasks.add('a', 1);
    work(owners.open(), async (task) => {
      await tasks.remove('a');
      await task.checkpoint(1).catch((error: unknown) => errors.push(error));
      expect(task.signal.aborted).toBe(true);
    });
    await owners.run(100);
    expect(errors).toMatchObject([{ code: 'not-held' }]);
    expect([await tasks.get('a'), await tasks.remove('a')]).toEqual([null, false]);
  });

  it('leave no keys after `keepMs` and `keepFailedMs` have passed', async () => {
    const owners = new Owners();
    const store = owners.open();
    const tasks = open(store);
    for (const id of ['a', 'b', 'bad']) await tasks.add(id, 1);
    const handler = (task: Task): unknown => (task.id === 'bad' ? Promise.reject(new Error('bad')) : task.id);
    work(owners.open(), handler, { keepMs: 5000, keepFailedMs: 5000, maxAttempts: 2 });
    await owners.run(60_000);
    const keys = (await store.list('tasks/')).entries.map(({ key }) => key.split('/')[2]);
    expect(keys).toEqual(['bell', 'workers']);
  });
});

describe('a task whose worker is lost', () => {
  it('resumes on another worker from the last checkpoint, with a higher token', async () => {
    const owners = new Owners();
    const tokens: bigint[] = [];
    await open(owners.open()).add('a', 1);
    const dying = owners.openPausable();
    work(dying.store, async (task) => {
      tokens.push(task.token);
      await task.checkpoint({ page: 7 });
      dying.pause();
      await forever();
    });
    await owners.run(50);
    work(owners.open(), (task) => {
      tokens.push(task.token);
      return [task.attempt, task.lastCheckpoint];
    });
    await owners.run(5000);
    expect((await open(owners.open()).get('a'))?.result).toEqual([2, { page: 7 }]);
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  });

  it('rejects writes from the lost worker when it reconnects', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    const errors: unknown[] = [];
    const tasks = open(owners.open());
    await tasks.add('a', 1);
    let resume = (): void => {};
    work(store, async (task) => {
      await new Promise<void>((resolve) => (resume = resolve));
      await task.checkpoint('late').catch((error: unknown) => errors.push(error));
      return 'late';
    });
    await owners.run(50);
    cut();
    work(owners.open(), () => 'in time');
    await owners.run(5000);
    mend();
    resume();
    await owners.run(5000);
    expect([await tasks.get('a'), errors]).toMatchObject([
      { result: 'in time', attempts: 2 },
      [{ code: 'session-lost' }],
    ]);
  });

  it('discards the late result of a paused worker', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await tasks.add('a', 1);
    const { store, pause, resume } = owners.openPausable();
    const stop = work(store, async () => {
      pause();
      await new Promise<void>((resolve) => void store.clock.after(1, resolve));
      return 'late';
    });
    await owners.run(50);
    work(owners.open(), () => 'in time');
    await owners.run(5000);
    resume();
    await owners.run(1000);
    await owners.settled(stop());
    expect(await tasks.get('a')).toMatchObject({ result: 'in time', attempts: 2 });
  });

  it('keeps its result if the store was unavailable when the handler finished', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    let runs = 0;
    await open(owners.open()).add('a', 1);
    work(store, () => {
      cut();
      return ++runs;
    });
    await owners.run(60_000);
    mend();
    await owners.run(60_000);
    expect([(await open(owners.open()).get('a'))?.result, runs]).toEqual([1, 1]);
  });

  it('is handed over immediately by a stopping worker, without using an attempt', async () => {
    const owners = new Owners();
    await open(owners.open()).add('a', 1);
    const stop = work(owners.open(), ({ signal }) => {
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    });
    await owners.run(50);
    await owners.settled(stop());
    work(owners.open(), ({ attempt }) => attempt);
    await owners.run(50);
    expect((await open(owners.open()).get('a'))?.result).toBe(1);
  });
});

describe('a task with subtasks', () => {
  /** Splits an array into parts and gathers their results. A number returns itself, and a string fails. */
  const splitAndGather = async (task: Task): Promise<unknown> => {
    if (typeof task.input === 'number') return task.input;
    if (typeof task.input === 'string') throw new Error(`${task.input} is not a number`);
    const parts = await task.gather();
    if (parts === null) return task.split(task.input as unknown[]);
    return parts.map((part) => (part.status === 'fulfilled' ? part.value : reasonOf(part.reason)));
  };

  it('gathers the results of all subtasks, even with a single worker', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    const inputs = Array.from({ length: 70 }, (_, input) => input);
    await tasks.add('sum', inputs);
    await tasks.add('nothing', []);
    work(owners.open(), splitAndGather);
    await owners.run(5000);
    expect((await tasks.get('sum'))?.result).toEqual(inputs);
    expect((await tasks.get('nothing'))?.result).toEqual([]);
  });

  it('receives a rejection for each subtask that failed', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await tasks.add('sum', [1, 'two', 3]);
    work(owners.open(), splitAndGather, { maxAttempts: 2, concurrency: 2 });
    await owners.run(10_000);
    expect((await tasks.get('sum'))?.result).toEqual([1, 'the task sum/1 has no result: two is not a number', 3]);
  });

  it('keeps early results until the last subtask is done', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await tasks.add('sum', [1, 2]);
    const handler = async (task: Task): Promise<unknown> => {
      if (task.id === 'sum/1') await new Promise<void>((resolve) => void owners.clock.after(30_000, resolve));
      return splitAndGather(task);
    };
    work(owners.open(), handler, { keepMs: 1000, concurrency: 2 });
    await owners.run(30_500);
    expect((await tasks.get('sum'))?.result).toEqual([1, 2]);
  });

  it("fails if an unrelated task already has a subtask's id", async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await tasks.add('sum/0', 7);
    await tasks.add('sum', [1]);
    work(owners.open(), splitAndGather, { maxAttempts: 1 });
    await owners.run(1000);
    expect((await tasks.get('sum'))?.error).toContain('there is a task sum/0 already');
  });

  it('fails if it calls `split` a second time', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await tasks.add('a', [1]);
    work(owners.open(), (task) => (task.input === 1 ? 1 : task.split([1])), { maxAttempts: 1 });
    await owners.run(1000);
    expect((await tasks.get('a'))?.error).toContain('the task a is already split');
  });
});

describe('tasks on a store with corrupt data', () => {
  it('still run when the queue contains malformed entries', async () => {
    const owners = new Owners();
    const store = owners.open();
    const tasks = open(store);
    const errors: unknown[] = [];
    await tasks.add('strange', 1);
    await store.put('tasks/jobs/tasks/strange', '{"state":"dreaming"}');
    await store.put('tasks/jobs/due/never/%', 'run');
    await tasks.add('a', 1);
    work(owners.open(), () => 'done', { onError: (error) => errors.push(error) });
    await owners.run(1000);
    expect((await tasks.get('a'))?.result).toBe('done');
    expect(errors).toMatchObject([{ code: 'malformed' }]);
  });
});

describe('a queue of tasks', () => {
  it('rejects tasks beyond `maxTasks`, and accepts them again once tasks expire', async () => {
    const owners = new Owners();
    const tasks = open(owners.open(), { maxTasks: 10 });
    const add = async (count: number): Promise<void> => {
      for (let id = 0; id < count; id++) await tasks.add(`${owners.clock.now()}/${id}`, id);
    };
    await expect(add(20)).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    work(owners.open(), () => 1, { keepMs: 1000 });
    await owners.clock.run(6000);
    await add(5);
  });

  it('rejects non-JSON input and invalid options', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    await expect(tasks.add('a', 1n)).rejects.toMatchObject({ code: 'not-encodable' });
    await expect(tasks.add('a', undefined)).rejects.toMatchObject({ option: 'input' });
    await expect(tasks.add('', 1)).rejects.toMatchObject({ option: 'id' });
    await expect(tasks.add('a', 1, { runAt: new Date(NaN) })).rejects.toMatchObject({ option: 'runAt' });
    await expect(tasks.work(() => 1, { concurrency: 0 })).rejects.toMatchObject({ option: 'concurrency' });
  });

  it('stops its workers when the store is closed', async () => {
    const owners = new Owners();
    const store = owners.open();
    const working = open(store).work(() => 1);
    await owners.run(10);
    await store.close();
    await expect(owners.settled(working)).rejects.toMatchObject({ code: 'closed' });
  });
});

it('`gather` reports a part as rejected if its result could not be stored', async () => {
  const owners = new Owners();
  const tasks = open(owners.open());
  await tasks.add('sum', 'whole');
  work(owners.open(), async (task) => {
    if (task.input === 'part') return 1n;
    return (await task.gather())?.map(({ status }) => status) ?? task.split(['part']);
  });
  await owners.run(5000);
  expect((await tasks.get('sum'))?.result).toEqual(['rejected']);
});
