import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { Tasks, type CoordinationStore, type Task } from '../../../../src/entries/coordination.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { FIRST_SEED } from '../../../support/budget.ts';
import { Owners } from '../owners.ts';

const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);

/** Starts a worker, and returns an array that collects task inputs in start order. */
function recordStarts(store: CoordinationStore, concurrency = 1, started: unknown[] = []): unknown[] {
  const handler = ({ input }: Task): Promise<void> => (started.push(input), sleepInBackground(store.clock, 5));
  void new Tasks(store, 'jobs').work(handler, { concurrency });
  return started;
}

describe('task order', () => {
  it.each([1, 5])(
    'tasks added in one millisecond start in call order, not id order (concurrency %i)',
    async (concurrency) => {
      const owners = new Owners();
      const tasks = new Tasks(owners.open(), 'jobs');
      await Promise.all(upTo(40).map((n) => tasks.add(`${1000 - n}`, n)));
      const started = recordStarts(owners.open(), concurrency);
      await owners.run(500);
      expect(started).toEqual(upTo(40));
    },
  );

  it(`tasks start in runAt order, with ties in call order (seed ${FIRST_SEED})`, async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    const random = seededRandom(FIRST_SEED);
    const times = upTo(60).map(() => 100 * Math.floor(3 * random()));
    for (const [n, runAt] of times.entries()) await tasks.add(`${random()}`, n, { runAt });
    const started = recordStarts(owners.open());
    await owners.run(1000);
    expect(started).toEqual(upTo(60).sort((a, b) => times[a]! - times[b]!));
  });

  it('with three workers, no task starts more than three positions out of order', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    for (const n of upTo(60)) await tasks.add(`${1000 - n}`, n);
    const started: number[] = [];
    for (const _ of upTo(3)) recordStarts(owners.open(), 1, started);
    await owners.run(1000);
    expect([started.length, started.filter((n, at) => Math.abs(n - at) > 3)]).toEqual([60, []]);
  });

  it('a new task with an earlier `runAt` overtakes tasks that the worker has prefetched', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    for (const n of upTo(10)) await tasks.add(`${n}`, n, { runAt: 100 });
    const started = recordStarts(owners.open());
    await owners.run(112, 1);
    const before = started.length;
    await tasks.add('urgent', 'urgent', { runAt: 0 });
    await owners.run(100);
    expect(started.indexOf('urgent')).toBe(before);
  });

  it('a task that is removed and added again goes to the back of the queue', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    for (const id of ['a', 'b']) await tasks.add(id, id);
    await owners.open().delete('tasks/jobs/tasks/a'); // its reminder stays, as after a crash
    await owners.run(10);
    await tasks.add('a', 'a');
    const started = recordStarts(owners.open());
    await owners.run(200);
    expect(started).toEqual(['b', 'a']);
  });
});

describe('store requests made by `Tasks`', () => {
  /** Opens a store that tallies requests. Each listed entry costs one request; key counts are tallied separately. */
  function openCounting(owners: Owners) {
    const engine = owners.client();
    const counted = { requests: 0, counts: 0 };
    const store = owners.openIntercepted((call) => (counted.requests++, call()), undefined, {
      async list(prefix, _, limit = Infinity) {
        const listing = await engine.list(prefix);
        counted.requests += 1 + Math.min(listing.entries.length, limit);
        return listing;
      },
      count: async (prefix) => (counted.counts++, (await engine.list(prefix)).entries.length),
    });
    return { store, counted };
  }

  it.each([
    ['are due tomorrow', (n: number) => 86_400_000 + n],
    ['are already due', (n: number) => 1 + n],
    ['are all due at the same time', () => 1],
  ])('grow by less than 20 percent with a backlog of 300 tasks that %s', async (_, timeOf) => {
    const cost = async (backlog: number): Promise<number> => {
      const owners = new Owners();
      const others = new Tasks(owners.open(), 'jobs');
      for (const n of upTo(backlog)) await others.add(`other-${n}`, n, { runAt: timeOf(n) });
      await owners.clock.run(1000);
      const { store, counted } = openCounting(owners);
      const [tasks, stop] = [new Tasks(store, 'jobs'), new AbortController()];
      for (const n of upTo(20)) await tasks.add(`${n}`, n);
      let left = 20;
      await owners.settled(tasks.work(() => void (--left === 0 && stop.abort()), { signal: stop.signal }));
      return counted.requests;
    };
    expect((await cost(300)) / (await cost(0))).toBeLessThan(1.2);
  });

  it('concurrent adds share one key count and make no listing', async () => {
    const { store, counted } = openCounting(new Owners());
    const tasks = new Tasks(store, 'jobs');
    await Promise.all(upTo(150).map((n) => tasks.add(`${n}`, n)));
    expect(counted).toEqual({ counts: 1, requests: 4 * 150 });
  });

  it('adding a duplicate task costs one read, even in a full queue', async () => {
    const { store, counted } = openCounting(new Owners());
    const tasks = new Tasks(store, 'jobs', { maxTasks: 1 });
    await tasks.add('a', 1, { runAt: 5000 });
    await expect(tasks.add('b', 1)).rejects.toMatchObject({ code: 'overloaded' });
    counted.requests = 0;
    expect([await tasks.add('a', 1, { runAt: 6000 }), counted.requests]).toEqual([false, 1]);
  });
});

it('`gather` returns subtask results in order, even across batches', async () => {
  const owners = new Owners();
  const tasks = new Tasks<number, unknown>(owners.open(), 'jobs');
  const inputs = Array.from({ length: 34 }, (_, at) => at);
  await tasks.add('all', -1);
  void tasks.work(async (task) => (task.input >= 0 ? task.input : ((await task.gather()) ?? task.split(inputs))));
  while ((await tasks.get('all'))?.state !== 'done' && owners.clock.now() < 30_000) await owners.run(100);
  expect((await tasks.get('all'))?.result).toEqual(inputs.map((value) => ({ status: 'fulfilled', value })));
});

it('tasks run in numeric `runAt` order when the times have different digit counts', async () => {
  const owners = new Owners();
  const tasks = new Tasks(owners.open(), 'jobs');
  const run: unknown[] = [];
  for (const runAt of [10_000, 900, 2000]) await tasks.add(`${runAt}`, null, { runAt });
  void tasks.work(() => void run.push(owners.clock.now()));
  await owners.run(11_000, 50);
  expect(run).toEqual([900, 2000, 10_000]);
});
