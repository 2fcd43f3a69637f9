import { describe, expect, it, vi } from 'vitest';
import {
  Barrier,
  Election,
  memoryStore,
  Mutex,
  Tasks,
  type CoordinationStore,
  type Grant,
} from '../../src/entries/coordination.ts';
import { pause } from '../../src/entries/core.ts';
import { FleetCache } from '../../src/entries/cache/fleet.ts';
import { Jobs } from '../../src/entries/jobs.ts';
import { MemoryTransactionStore, openCoordinator, saga } from '../../src/entries/transaction.ts';
import { createApp } from '../../src/services/app/create-app.ts';
import { memoryEngine } from '../../src/services/app/memory.ts';
import { ModelEngine } from '../services/jobs/model-engine.ts';
import { overlay } from '../support/engine-world.ts';
import { rows } from './closing/rows.ts';
import { violationsOf, type Order } from './closing/run.ts';
import { Scene } from './closing/scene.ts';

it.each(Object.keys(rows))('%s closes cleanly in the documented order while it is busy', async (name) => {
  expect(await violationsOf(rows[name]!, ['in the documented order'], ['busy'])).toEqual([]);
});

it.each<[string, Order[]]>([
  ['openMergeReplica', ['together']],
  ['openReplica', ['in reverse order', 'by stop', 'by disposal during stop']],
  ['Registry', ['only by its owner']],
  ['openSchedule', ['only by its owner']],
  ['Jobs', ['twice at once']],
  ['openCoordinator', ['twice at once']],
  ['Outbox', ['together']],
])('%s closes cleanly during an outage: %j', async (name, orders) => {
  expect(await violationsOf(rows[name]!, orders, ['cut off'])).toEqual([]);
});

const openOwner = {
  store: (scene: Scene) => {
    const store = memoryStore(scene.options);
    return { store, close: () => store.close() };
  },
  app: (scene: Scene) => createApp(memoryEngine(scene.options), scene.options),
};

describe.each(['store', 'app'] as const)('a closing %s with a running task', (kind) => {
  async function openBusy(task: (store: CoordinationStore, scene: Scene) => Promise<unknown>) {
    const scene = new Scene();
    const owner = openOwner[kind](scene);
    const tasks = new Tasks(owner.store, 'exports');
    await tasks.add('a', 1);
    tasks.work(async () => void (await task(owner.store, scene))).catch(() => {});
    return { scene, clock: scene.clock, owner, store: owner.store };
  }

  it('signals a leader at once, starts no further term, and ends `run` when it has closed', async () => {
    const { scene, clock, owner, store } = await openBusy((_, { clock }) => pause(clock, 6000));
    const [work, ended] = [vi.fn(({ signal }: { signal: AbortSignal }) => pause(clock, Infinity, signal)), vi.fn()];
    void new Election(store, 'a').run(work).then(ended);
    await clock.run(500);
    void owner.close();
    expect(work.mock.calls[0]![0].signal.aborted).toBe(true);
    await clock.run(5000);
    expect(ended).not.toHaveBeenCalled();
    await clock.run(1000);
    expect([work.mock.calls.length, ended.mock.calls.length, scene.reports]).toEqual([1, 1, []]);
  });

  it('keeps the leadership after the leader has stopped, until the task that is guarded by it has ended', async () => {
    let leadership: Grant;
    const { clock, owner, store, scene } = await openBusy(async (store, { clock }) => {
      await pause(clock, 3000);
      written(await store.put('report', 'done', { guard: leadership }));
    });
    const written = vi.fn();
    void new Election(store, 'a').run((grant) => pause(clock, Infinity, (leadership = grant).signal));
    await clock.run(500);
    void owner.close();
    await clock.run(3000);
    expect([written.mock.calls.length, scene.reports, clock.holds]).toEqual([1, [], 0]);
  });

  it('releases the leadership during the drain if the task resigns', async () => {
    const resigned = vi.fn();
    const { clock, owner, store } = await openBusy(async (_, { clock }) => {
      await pause(clock, 1000);
      resigned(await election.resign());
    });
    const election = new Election(store, 'a');
    void election.run(({ signal }) => pause(clock, Infinity, signal));
    await clock.run(500);
    void owner.close();
    await clock.run(1000);
    expect(resigned).toHaveBeenCalled();
  });

  it('lets the task take a lock and win an election, and does not signal its lock', async () => {
    const signalled: boolean[] = [];
    const { clock, owner } = await openBusy(async (store, { clock }) => {
      await new Mutex(store, 'a').run(({ signal }) => pause(clock, 2000).then(() => signalled.push(signal.aborted)));
      const stop = new AbortController();
      const work = ({ signal }: { signal: AbortSignal }): void => (signalled.push(signal.aborted), stop.abort());
      await new Election(store, 'a').run(work, { signal: stop.signal }).catch(() => {});
    });
    await clock.run(500);
    void owner.close();
    await clock.run(5000);
    expect(signalled).toEqual([false, false]);
  });

  it('reports a holder that outlasts the drain', async () => {
    const { scene, clock, owner, store } = await openBusy(async () => {});
    void new Mutex(store, 'slow').run(() => pause(clock, 60_000));
    await clock.run(500);
    void owner.close();
    await clock.run(10_000);
    expect(scene.reports).toEqual([expect.stringMatching(/still runs under its lock.*slow/)]);
  });
});

describe('a call that the store refuses permanently', () => {
  const TOO_LONG = 'größe '.repeat(60);

  it('leaves no background work if it is a lock', async () => {
    const { clock, options, reports } = new Scene();
    await using store = memoryStore(options);
    const remove = vi.spyOn(store, 'delete');
    await expect(new Mutex(store, TOO_LONG).lock()).rejects.toThrow();
    await clock.run(60_000);
    expect([remove.mock.calls, clock.holds, reports]).toEqual([[], 0, []]);
  });

  it('does not affect other barriers if it is the wait at a barrier', async () => {
    await using store = memoryStore(new Scene().options);
    await expect(new Barrier(store, TOO_LONG, 1).wait()).rejects.toThrow();
    await expect(new Barrier(store, 'a', 1).wait()).resolves.toBeUndefined();
  });
});

describe('a slow closing', () => {
  it('of a coordinator waits for a store that keeps answering', async () => {
    const { clock, options } = new Scene();
    const store = new MemoryTransactionStore({ clock });
    const create = store.create.bind(store);
    let delayMs = 0;
    store.create = (...args) => pause(clock, (delayMs += 7000)).then(() => create(...args));
    const coordinator = openCoordinator({ ...options, store });
    const order = saga('order', () => {});
    const all = Promise.all([...['a', 'b', 'c'].map((id) => coordinator.start(order, id)), coordinator.close()]);
    await clock.run(22_000);
    await expect(all).resolves.toHaveLength(4);
  });

  it('of jobs waits for an engine that keeps answering', async () => {
    const { clock, options } = new Scene();
    const engine = new ModelEngine(clock);
    const add: typeof engine.add = (...args) => pause(clock, 7000).then(() => engine.add(...args));
    const jobs = new Jobs(overlay(engine, { add }), options);
    const first = jobs.queue('q').add(1);
    await clock.run(100);
    const all = Promise.all([first, jobs.queue('q').add(2), jobs.close()]);
    await clock.run(15_000);
    await expect(all).resolves.toHaveLength(3);
  });

  it('of jobs waits for a pending write as long as an explicit `timeoutMs` allows', async () => {
    const { clock, options } = new Scene();
    const engine = new ModelEngine(clock);
    const add: typeof engine.add = (...args) => pause(clock, 15_000).then(() => engine.add(...args));
    const jobs = new Jobs(overlay(engine, { add }), { ...options, timeoutMs: 60_000 });
    const all = Promise.all([jobs.queue('q').add(1), jobs.close()]);
    await clock.run(40_000);
    await expect(all).resolves.toHaveLength(2);
  });
});

it('a closed fleet cache reads from the source, since deletes no longer reach it', async () => {
  const scene = new Scene();
  let price = 'old';
  const cache = new FleetCache({ ttlMs: Infinity, ...scene.member('a'), members: ['a'], load: () => price });
  await cache.fetch('key');
  await cache.close();
  price = 'new';
  expect(await cache.fetch('key')).toBe('new');
});
