import { describe, expect, it } from 'vitest';
import { pauseInBackground } from '../../../../src/base/waiting/index.js';
import { Tasks, type CoordinationStore, type Task } from '../../../../src/entries/coordination.js';
import { seededRandom } from '../../../../src/entries/core.js';
import { FIRST_SEED } from '../../../support/budget.js';
import { Owners } from '../owners.js';

const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);

/** Starts a worker, and returns the inputs in the order in which it begins them. */
function begunBy(store: CoordinationStore, concurrency = 1, begun: unknown[] = []): unknown[] {
  const handler = ({ input }: Task): Promise<void> => (begun.push(input), pauseInBackground(store.clock, 5));
  void new Tasks(store, 'jobs').work(handler, { concurrency });
  return begun;
}

describe('the order of tasks', () => {
  it.each([1, 5])('is that of the calls within a millisecond, whatever the ids, with %i at a time', async (atOnce) => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    await Promise.all(upTo(40).map((n) => tasks.add(`${1000 - n}`, n)));
    const begun = begunBy(owners.open(), atOnce);
    await owners.run(500);
    expect(begun).toEqual(upTo(40));
  });

  it(`is that of their times, and of the calls for each time (seed ${FIRST_SEED})`, async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    const random = seededRandom(FIRST_SEED);
    const times = upTo(60).map(() => 100 * Math.floor(3 * random()));
    for (const [n, runAt] of times.entries()) await tasks.add(`${random()}`, n, { runAt });
    const begun = begunBy(owners.open());
    await owners.run(1000);
    expect(begun).toEqual(upTo(60).sort((a, b) => times[a]! - times[b]!));
  });

  it('holds for several workers, but for a few places', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    for (const n of upTo(60)) await tasks.add(`${1000 - n}`, n);
    const begun: number[] = [];
    for (const _ of upTo(3)) begunBy(owners.open(), 1, begun);
    await owners.run(1000);
    expect([begun.length, begun.filter((n, at) => Math.abs(n - at) > 3)]).toEqual([60, []]);
  });

  it('lets a task that is added for an earlier time pass those that a worker has read', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    for (const n of upTo(10)) await tasks.add(`${n}`, n, { runAt: 100 });
    const begun = begunBy(owners.open());
    await owners.run(112, 1);
    const before = begun.length;
    await tasks.add('urgent', 'urgent', { runAt: 0 });
    await owners.run(100);
    expect(begun.indexOf('urgent')).toBe(before);
  });

  it('puts a task that is removed and added again at the back', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    for (const id of ['a', 'b']) await tasks.add(id, id);
    await owners.open().delete('tasks/jobs/tasks/a'); // its reminder stays, as after a crash
    await owners.run(10);
    await tasks.add('a', 'a');
    const begun = begunBy(owners.open());
    await owners.run(200);
    expect(begun).toEqual(['b', 'a']);
  });
});

describe('the cost of tasks', () => {
  /** A store that takes a request for each entry that it lists, and counts keys in one. */
  function openCounting(owners: Owners) {
    const engine = owners.client();
    const counted = { requests: 0, counts: 0 };
    const store = owners.openOver((call) => (counted.requests++, call()), undefined, {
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
    ['wait for tomorrow', (n: number) => 86_400_000 + n],
    ['are due', (n: number) => 1 + n],
    ['are due at one time', () => 1],
  ])('is the same before 300 others that %s', async (_, timeOf) => {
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

  it('has one count for calls that add at the same time, and no listing', async () => {
    const { store, counted } = openCounting(new Owners());
    const tasks = new Tasks(store, 'jobs');
    await Promise.all(upTo(150).map((n) => tasks.add(`${n}`, n)));
    expect(counted).toEqual({ counts: 1, requests: 4 * 150 });
  });

  it('is one read for a task that is there, also in a full queue', async () => {
    const { store, counted } = openCounting(new Owners());
    const tasks = new Tasks(store, 'jobs', { maxTasks: 1 });
    await tasks.add('a', 1, { runAt: 5000 });
    await expect(tasks.add('b', 1)).rejects.toMatchObject({ code: 'overloaded' });
    counted.requests = 0;
    expect([await tasks.add('a', 1, { runAt: 6000 }), counted.requests]).toEqual([false, 1]);
  });
});

it('parts of a task keep their order, also beyond one batch', async () => {
  const owners = new Owners();
  const tasks = new Tasks<number, unknown>(owners.open(), 'jobs');
  const inputs = Array.from({ length: 34 }, (_, at) => at);
  await tasks.add('all', -1);
  void tasks.work(async (task) => (task.input >= 0 ? task.input : ((await task.gather()) ?? task.split(inputs))));
  while ((await tasks.get('all'))?.state !== 'done' && owners.clock.now() < 30_000) await owners.run(100);
  expect((await tasks.get('all'))?.result).toEqual(inputs.map((value) => ({ status: 'fulfilled', value })));
});

it('tasks are run by their times, however many digits those have', async () => {
  const owners = new Owners();
  const tasks = new Tasks(owners.open(), 'jobs');
  const run: unknown[] = [];
  for (const runAt of [10_000, 900, 2000]) await tasks.add(`${runAt}`, null, { runAt });
  void tasks.work(() => void run.push(owners.clock.now()));
  await owners.run(11_000, 50);
  expect(run).toEqual([900, 2000, 10_000]);
});
