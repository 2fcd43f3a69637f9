import { describe, expect, it, vi } from 'vitest';
import { memoryStore, unavailableError, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { seededRandom, type QuorateError } from '../../../../src/entries/core.ts';
import {
  openSchedule,
  type ScheduleDefinition,
  type SlotRun,
  type StoreScheduleOptions,
} from '../../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Owners } from '../../coordination/owners.ts';
import { SimulatedProcess } from '../../coordination/simulated-process.ts';

/** Replicas of one schedule. Each run takes `runMs`, and ignores its signal. */
function world(definition: ScheduleDefinition, runMs = 0, guards = true) {
  const errors: QuorateError[] = [];
  const owners = new Owners({ random: seededRandom(1), onError: (error) => errors.push(error as QuorateError) });
  const [runs, ended] = [[] as (SlotRun & { readonly by: Replica })[], [] as number[]];
  const start = owners.clock.wall();
  type Replica = { readonly process: SimulatedProcess; readonly store: CoordinationStore };
  const replica = async (options: StoreScheduleOptions = {}, reach = <Value>(call: () => Promise<Value>) => call()) => {
    const process = new SimulatedProcess(owners.clock);
    const caps = { ...owners.client().caps, guards };
    const by = { process, store: owners.openIntercepted(reach, undefined, { clock: process, caps }) };
    const handler = async (run: SlotRun) => {
      runs.push({ ...run, slot: run.slot - start, by });
      await new Promise<void>((end) => process.after(runMs, end));
      ended.push(run.slot - start);
    };
    return Object.assign(by, {
      schedule: await openSchedule(by.store, 's', definition, handler, { ttlMs: 1000, ...options }),
    });
  };
  const codes = () => [...new Set(errors.map(({ code }) => code))];
  return { owners, runs, ended, replica, codes, slots: () => runs.map(({ slot }) => slot) };
}

describe.each([true, false])('a store-backed schedule with `guards: %s`', (guards) => {
  it('runs each slot on exactly one of three replicas', async () => {
    const { owners, replica, slots, codes } = world({ cron: '* * * * * *' }, 400, guards);
    for (let at = 0; at < 3; at++) await replica();
    await owners.run(4900);
    expect([slots(), codes()]).toEqual([[1000, 2000, 3000, 4000], []]);
  });

  it("reruns a slot when its replica freezes, and ignores that replica's late completion", async () => {
    const { owners, replica, runs, ended } = world({ everyMs: 10_000 }, 2000, guards);
    const [{ store }] = [await replica(), await replica()];
    await owners.run(10_500, 50);
    runs[0]!.by.process.pause();
    await owners.run(1700);
    expect(runs).toMatchObject([
      { slot: 10_000, attempt: 1 },
      { slot: 10_000, attempt: 2 },
    ]);
    expect(runs[1]!.token).toBeGreaterThan(runs[0]!.token);
    runs[0]!.by.process.resume();
    await owners.run(100);
    expect(JSON.parse((await store.get('schedules/s'))!.text).open).toHaveLength(1);
    await owners.run(5000, 50);
    expect([runs.length, ended.length]).toEqual([2, 2]);
  });

  it('runs each slot once even if all write responses and some read responses are lost', async () => {
    const { owners, replica, runs } = world({ everyMs: 1000 }, 0, guards);
    for (const every of [7, 11]) {
      let calls = 0;
      await replica({ ttlMs: 60_000 }, async (call) => {
        const result = await call();
        const isLost = typeof result === 'bigint' || ++calls % every === 0;
        if (isLost && owners.clock.now() > 0) throw unavailableError('memory', 'the answer was lost');
        return result;
      });
    }
    await owners.run(15_000);
    expect(runs.slice(0, 10)).toMatchObject(
      Array.from({ length: 10 }, (_, at) => ({ slot: 1000 * (at + 1), attempt: 1 })),
    );
  });
});

it("a scheduled run that finishes during a store outage longer than the lock's TTL is not repeated", async () => {
  const { owners, replica, runs } = world({ everyMs: 10_000 }, 100);
  let isDown = false;
  await replica({}, (call) => (isDown ? Promise.reject(unavailableError('memory', 'it is away')) : call()));
  await owners.run(10_050, 50);
  isDown = true;
  await owners.run(3000, 50);
  isDown = false;
  await owners.run(5000, 50);
  expect(runs).toHaveLength(1);
});

it('a replica does not mark a scheduled run as done after another replica has taken over the run', async () => {
  const { owners, replica, runs } = world({ everyMs: 10_000 }, 100);
  let isDown = false;
  const { store } = await replica({}, (call) =>
    isDown ? Promise.reject(unavailableError('memory', 'it is away')) : call(),
  );
  await owners.run(10_050, 50);
  isDown = true;
  const other = await replica({ ttlMs: 60_000 });
  while (runs.length < 2) await owners.run(10);
  other.process.pause();
  isDown = false;
  await owners.run(3000, 50);
  expect(JSON.parse((await store.get('schedules/s'))!.text).open).toHaveLength(1);
});

it('a scheduled run is abandoned after five replicas die while executing it', async () => {
  const { owners, replica, runs, codes } = world({ everyMs: 20_000 }, 60_000);
  await replica();
  await owners.run(20_000, 500);
  for (let deaths = 0; deaths < 5; deaths++) {
    await owners.run(2000, 50);
    runs[deaths]!.by.process.pause();
    await replica();
  }
  await owners.run(2000, 50);
  expect([runs.map(({ attempt }) => attempt), codes()]).toEqual([[1, 2, 3, 4, 5], ['job-failed']]);
});

it.each([
  ['skip', [1000, 4000], ['slot-skipped']],
  ['wait', [1000, 2000, 3000], []],
  ['allow', [1000, 2000, 3000, 4000, 5000, 6000], []],
] as const)(
  'a schedule applies `overlap: %s` when each run lasts 2.5 intervals',
  async (overlap, expected, reported) => {
    const { owners, replica, slots, codes } = world({ everyMs: 1000, overlap }, 2500);
    for (let at = 0; at < 2; at++) await replica();
    await owners.run(6500);
    expect([slots(), codes()]).toEqual([expected, reported]);
  },
);

it('a schedule has at most `maxBacklog` concurrent runs', async () => {
  const { owners, replica, slots, codes } = world({ everyMs: 100, overlap: 'allow', maxBacklog: 2 }, 9000);
  await replica();
  await owners.run(500);
  expect([slots(), codes()]).toEqual([[100, 200], ['slot-skipped']]);
});

it('closing a schedule finishes the current run, and starts no new run', async () => {
  const { owners, replica, runs, ended } = world({ everyMs: 1000 }, 1500);
  const { schedule } = await replica();
  await owners.run(2100);
  const closed = schedule.close().then(() => [...ended]);
  await owners.run(2000);
  expect([await closed, runs.length, runs[0]!.signal.aborted]).toEqual([[1000], 1, false]);
});

it('closing a schedule hands its run to another replica after `drainMs`, without using an attempt', async () => {
  const { owners, replica, runs } = world({ everyMs: 10_000 }, 60_000);
  const { schedule } = await replica({ drainMs: 100, ttlMs: 60_000 });
  await owners.run(10_100, 50);
  await replica();
  const closed = schedule.close();
  await owners.run(1200);
  await closed;
  expect(runs[0]!.signal.reason).toMatchObject({ code: 'closed' });
  expect(runs[1]).toMatchObject({ slot: 10_000, attempt: 1 });
});

it('a schedule aborts and reports a run that exceeds `timeoutMs`, then starts the next run', async () => {
  const { owners, replica, runs, slots, codes } = world({ everyMs: 2000 }, 60_000);
  await replica({ timeoutMs: 100, maxStuckMs: 0 });
  await owners.run(4050);
  expect([slots(), codes(), runs[0]!.signal.aborted]).toEqual([[2000, 4000], ['timeout'], true]);
});

it('a reopened schedule runs only the most recent missed slot', async () => {
  const [clock, onError, log, error] = [new VirtualClock(), vi.fn(), vi.fn(), new Error('it broke')];
  const store = memoryStore({ clock, log });
  const handler = vi.fn((_: SlotRun<string>) => Promise.reject(error));
  const open = (input: string) => openSchedule(store, 's', { cron: '@hourly', input }, handler, { onError });
  for (const input of ['old', 'new']) await (await open(input)).close();
  clock.advance(3.5 * 3_600_000);
  const schedule = await open('old');
  for (let step = 0; step < 100; step++) await clock.run(10);
  expect(handler.mock.calls).toMatchObject([[{ slot: 3 * 3_600_000, input: 'new' }]]);
  expect(onError.mock.calls).toMatchObject([[{ code: 'slot-missed' }], [error, { slot: 3 * 3_600_000 }]]);
  expect(log.mock.calls).toMatchObject([['warn', expect.stringContaining('version: 1'), { code: 'conflict' }]]);
  expect(await schedule.info()).toMatchObject({ missed: 2, last: 3 * 3_600_000, next: 4 * 3_600_000 });
  expect([await schedule.remove(), await schedule.info()]).toEqual([true, null]);
});

it('`openSchedule` rejects invalid input before storing anything', async () => {
  const owners = new Owners();
  const [store, daily, handler] = [owners.open(), { cron: '@daily' }, () => {}];
  const unfenced = owners.open({ caps: { ...store.caps, fencing: 'none' } });
  await expect(openSchedule(store, 'a/b', daily, handler)).rejects.toThrow('the name of the schedule');
  await expect(openSchedule(store, 's', { cron: '0 0 30 2 *' }, handler)).rejects.toThrow('never fires');
  const bounded = { ...daily, endDate: '2030-01-01' };
  await expect(openSchedule(store, 's', bounded, handler)).rejects.toThrow('endDate is not an option');
  await expect(openSchedule(store, 's', daily, {} as never)).rejects.toThrow('handler');
  await expect(openSchedule(store, 's', daily, handler, { ttlMs: 0 })).rejects.toThrow('ttlMs');
  await expect(openSchedule(unfenced, 's', daily, handler)).rejects.toMatchObject({ code: 'no-fencing' });
  expect((await store.list('')).entries).toEqual([]);
});

describe('races with writes to the schedule record', () => {
  /**
   * Opens a schedule and calls `interfere` just before write number `write`: 1 stores the definition, 2 adds the first
   * slot, 3 starts the run, and 4 completes it.
   */
  async function open(write: number, interfere: (other: CoordinationStore) => Promise<unknown>) {
    const owners = new Owners();
    const handler = vi.fn();
    const onError = vi.fn();
    let writes = 0;
    const store = owners.open({
      async put(key, value, conditions) {
        if (key === 'schedules/s' && ++writes === write) await interfere(owners.open());
        return owners.client().put(key, value, conditions);
      },
    });
    const schedule = await openSchedule(store, 's', { everyMs: 1000 }, handler, { onError, log: () => {} });
    const finish = async () => {
      await owners.run(1800, 200);
      await owners.settled(schedule.close());
      return JSON.parse((await store.get('schedules/s'))?.text ?? 'null') as unknown;
    };
    return { schedule, handler, onError, finish };
  }

  it.each([1, 2, 3, 4])('retries write number %i after a conflicting write, and runs the slot once', async (write) => {
    const { handler, onError, finish } = await open(write, async (other) =>
      other.put('schedules/s', (await other.get('schedules/s'))?.text ?? ''),
    );
    expect(await finish()).toMatchObject({ last: 1000, open: [] });
    expect(handler.mock.calls).toMatchObject([[{ slot: 1000, attempt: 1 }]]);
    expect(onError).not.toHaveBeenCalled();
  });

  it.each([2, 3])(
    'write number %i does not recreate a concurrently removed schedule, and nothing runs',
    async (write) => {
      const { handler, finish } = await open(write, (other) => other.delete('schedules/s'));
      expect(await finish()).toBeNull();
      expect(handler).not.toHaveBeenCalled();
    },
  );

  it('closing just before a run starts prevents the run, without using an attempt', async () => {
    const { schedule, handler, finish } = await open(3, async (): Promise<void> => void schedule.close());
    expect(await finish()).toMatchObject({ open: [[1000, 1, 0]] });
    expect(handler).not.toHaveBeenCalled();
  });
});

it('`openSchedule` rejects `runBy: "workers"`', async () => {
  await using store = memoryStore();
  await expect(openSchedule(store, 's', { everyMs: 10, runBy: 'workers' }, () => {})).rejects.toThrow('no workers');
});

it.each([
  ['wait', 5000],
  ['allow', 3000],
] as const)(
  'with `overlap: %s` and `maxStuckMs: 2000`, the next run after a stuck run is the slot at %i ms',
  async (overlap, next) => {
    const { owners, replica, slots } = world({ everyMs: 1000, overlap, maxBacklog: 1 }, 60_000);
    await replica({ timeoutMs: 100, maxStuckMs: 2000 });
    await owners.run(next + 500, 50);
    expect(slots()).toEqual([1000, next]);
  },
);

it.each(['before', 'after'])(
  'without guards, a replica does not run a slot if it loses the lock just %s it reads the record',
  async (when) => {
    const { owners, replica, runs } = world({ everyMs: 10_000 }, 2000, false);
    const slow = await replica();
    const get = slow.store.get.bind(slow.store);
    const resumed = Promise.withResolvers<void>();
    const freeze = vi.fn(() => (slow.process.pause(), resumed.promise));
    vi.spyOn(slow.store, 'get').mockImplementation(async (key, options) => {
      const holdsLock = (await slow.store.list('')).entries.some((entry) => entry.key.includes('schedule.s.'));
      if (key !== 'schedules/s' || !holdsLock || freeze.mock.calls.length > 0) return get(key, options);
      return when === 'before' ? freeze().then(() => get(key, options)) : get(key, options).finally(freeze);
    });
    await owners.run(11_500, 50);
    expect([freeze.mock.calls.length, runs.length]).toEqual([1, 0]);
    const other = await replica();
    await owners.until(() => runs.length > 0);
    slow.process.resume();
    resumed.resolve();
    await owners.run(5000, 50);
    expect(runs.map(({ by, attempt }) => [by === other, attempt])).toEqual([[true, 1]]);
  },
);

describe('`status()` of a store-backed schedule', () => {
  it('shows an outage of the store until it ends', async () => {
    const { owners, replica } = world({ everyMs: 10_000 }, 100);
    let isDown = false;
    const { schedule } = await replica({}, (call) =>
      isDown ? Promise.reject(unavailableError('memory', 'it is away')) : call(),
    );
    await owners.run(10_050, 50);
    expect(schedule.status()).toEqual({ state: 'scheduling', running: 1, problems: [] });
    isDown = true;
    await owners.run(5000, 50);
    expect(schedule.status()).toMatchObject({ running: 0, problems: [expect.stringContaining('it is away')] });
    isDown = false;
    await owners.run(4000, 50);
    expect(schedule.status().problems).toEqual([]);
  });

  it('has the error of a failed run until a run succeeds, and is `closed` with its store', async () => {
    const clock = new VirtualClock();
    const store = memoryStore({ clock, onError() {} });
    const failOnce = vi.fn().mockRejectedValueOnce(new Error('a bug'));
    const schedule = await openSchedule(store, 's', { everyMs: 1000 }, failOnce);
    await clock.run(1500);
    expect(schedule.status().problems).toEqual([expect.stringMatching(/^the run of .*: a bug$/)]);
    await clock.run(1000);
    expect(schedule.status().problems).toEqual([]);
    await store.close();
    expect(schedule.status()).toEqual({ state: 'closed', running: 0, problems: [] });
  });

  it('is `draining` while `close` waits for a run', async () => {
    const { owners, replica } = world({ everyMs: 1000 }, 500);
    const { schedule } = await replica();
    await owners.run(1100, 50);
    const closed = schedule.close();
    expect(schedule.status()).toMatchObject({ state: 'draining', running: 1 });
    await owners.run(1000, 50);
    await closed;
    expect(schedule.status()).toEqual({ state: 'closed', running: 0, problems: [] });
  });
});
