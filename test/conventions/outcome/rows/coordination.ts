import * as c from '../../../../src/entries/coordination.ts';
import { openSchedule } from '../../../../src/entries/jobs.ts';
import { LeaseElection, LeaseMutex, type KubernetesClient } from '../../../../src/entries/kubernetes.ts';
import { openEntities, openShards } from '../../../../src/entries/shards.ts';
import { Fleet } from '../../../../src/entries/supervisor.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { MemoryEngine } from '../../../../src/services/coordination/memory-engine.ts';
import { LeaseServer, type LeaseObject, type Method } from '../../../services/kubernetes/api-server.ts';
import { clientOn } from '../../../services/kubernetes/world.ts';
import type { Row, Scene, Table } from '../driver.ts';
import { ENGINE_FAULTS } from '../faults.ts';
import type { Trial } from '../trial.ts';

interface Stores {
  /** The store with the fault. */
  readonly store: c.CoordinationStore;
  /** A store on the same data, without the fault. */
  readonly direct: c.CoordinationStore;
  /** A view of the keys and values under a prefix. */
  readonly under: (prefix: string) => () => Promise<unknown>;
  readonly signal: AbortSignal;
  readonly trial: Trial;
}

const inStore =
  (row: (stores: Stores) => Scene | Promise<Scene>): Row =>
  (trial) => {
    const engine = new MemoryEngine(trial.clock);
    const direct = trial.keep(c.createStore(engine, { log() {} }));
    const store = trial.subject(c.createStore(trial.faulty(engine), { log() {} }));
    const under = (prefix: string) => async () =>
      (await direct.list(prefix)).entries.map(({ key, text }) => key + text);
    return row({ store, direct, under, signal: trial.signal, trial });
  };

/** The effect of an acquisition is a key that stays. */
const acquiring = (acquire: (store: c.CoordinationStore, options: { signal: AbortSignal }) => unknown): Row =>
  inStore(({ store, under, signal }) => [() => acquire(store, { signal }), under('')]);

/** The function of the user makes one request, with the signal that it gets. */
const running = (run: (store: c.CoordinationStore, work: (held: { signal: AbortSignal }) => unknown) => unknown): Row =>
  inStore(({ store, trial }) => [() => run(store, ({ signal }) => trial.write().then(() => signal.throwIfAborted()))]);

/** Runs a worker until it has called the handler. */
function firstTask(store: c.CoordinationStore): Promise<c.Task> {
  return new Promise((resolve) => {
    const handler = (task: c.Task): Promise<never> => new Promise(() => resolve(task));
    new c.Tasks(store, 't').work(handler).catch(() => {});
  });
}

async function addFailedTask({ direct, trial }: Stores): Promise<void> {
  const [tasks, stop] = [new c.Tasks(direct, 't', { maxAttempts: 1 }), new AbortController()];
  await tasks.add('a', 0);
  const working = tasks.work(() => Promise.reject(new Error('a mistake')), { signal: stop.signal }).catch(() => {});
  while ((await tasks.get('a'))?.state !== 'failed') await new Promise<void>((wake) => trial.clock.after(100, wake));
  stop.abort();
  await working;
}

const taskIn = (store: c.CoordinationStore, id: string) => async () => {
  const task = await new c.Tasks(store, 't').get(id);
  return task && [task.state === 'failed', task.checkpoint];
};

const onLease =
  (call: (client: KubernetesClient, options: { signal: AbortSignal }) => unknown): Row =>
  (trial) => {
    const server = new LeaseServer();
    const client = clientOn(trial.clock, ({ method, body }) =>
      trial.step(() => server.handle(method as Method, body ? (JSON.parse(body) as LeaseObject) : undefined)),
    );
    // A holder that has stopped renewing loses the Lease.
    const isRenewed = (): boolean => Date.parse(String(server.lease?.spec.renewTime)) > trial.clock.wall() - 15_000;
    const isHeld = (): boolean => Boolean(server.lease?.spec.holderIdentity) && isRenewed();
    return [() => call(trial.subject(client), { signal: trial.signal }), isHeld];
  };

const settings = (store: c.CoordinationStore): c.Settings<number> => new c.Settings(store, 's', { initial: 0 });
const quiet = { log() {} };
const instance = { address: '10.0.0.1:80' };
const hourly = { everyMs: 3_600_000 };

export const coordination: Table = {
  faults: ENGINE_FAULTS,
  rows: {
    'CoordinationStore.put': inStore(({ store, under, signal }) => [() => store.put('k', 'v', { signal }), under('')]),
    'CoordinationStore.delete': inStore(async ({ store, under, signal }) => {
      await store.put('k', 'v');
      return [() => store.delete('k', { signal }), under('')];
    }),
    'CoordinationStore.enqueue': inStore(({ store, under, signal }) => [
      () => store.enqueue('q/', 'k', 'v', { signal }),
      under(''),
    ]),
    'QueueLock.lock': acquiring((store, options) => new c.Mutex(store, 'm').lock(options)),
    'QueueLock.tryLock': acquiring((store, options) => new c.Mutex(store, 'm').tryLock(options)),
    'QueueLock.run': running((store, work) => new c.Mutex(store, 'm').run(work)),
    'Semaphore.acquire': acquiring((store, options) => new c.Semaphore(store, 's', 2).acquire(options)),
    'Semaphore.tryAcquire': acquiring((store, options) => new c.Semaphore(store, 's', 2).tryAcquire(options)),
    'Semaphore.run': running((store, work) => new c.Semaphore(store, 's', 2).run(work)),
    lockAll: acquiring((store, options) => c.lockAll([new c.Mutex(store, 'a'), new c.Mutex(store, 'b')], options)),
    'Election.campaign': acquiring((store, options) => new c.Election(store, 'e').campaign(options)),
    'NodeNumbers.take': acquiring((store, options) => new c.NodeNumbers(store, 'n').take(options)),
    'IdBlocks.take': acquiring((store, options) => new c.IdBlocks(store, 'i').take(options)),
    'IdBlocks.next': acquiring((store, options) => new c.IdBlocks(store, 'i').next(options)),
    'Registry.register': acquiring((store, options) => new c.Registry(store).register('s', instance, options)),
    'Registration.update': inStore(async ({ store, direct, signal, trial }) => {
      const registration = trial.subject(await new c.Registry(store).register('s', instance));
      let wasSeen = false;
      const watch = async (): Promise<void> => {
        for await (const [found] of new c.Registry(direct).watch('s')) wasSeen ||= found?.weight === 7;
      };
      watch().catch(() => {});
      return [() => registration.update({ weight: 7 }, { signal }), () => wasSeen];
    }),
    'Barrier.wait': inStore(({ store, direct, signal }) => {
      let hasOtherPassed = false;
      new c.Barrier(direct, 'b', 2).wait().then(() => (hasOtherPassed = true), quiet.log);
      return [() => new c.Barrier(store, 'b', 2).wait({ signal }), () => hasOtherPassed];
    }),
    'Settings.set': inStore(async ({ store, direct, signal }) => {
      await settings(direct).set(1);
      return [() => settings(store).set(2, { signal }), () => settings(direct).history()];
    }),
    'Settings.rollback': inStore(async ({ store, direct, signal }) => {
      for (const value of [1, 2]) await settings(direct).set(value);
      return [() => settings(store).rollback(1, { signal }), () => settings(direct).history()];
    }),
    'Tasks.add': inStore(({ store, direct, signal }) => [
      () => new c.Tasks(store, 't').add('a', 0, { signal }),
      taskIn(direct, 'a'),
    ]),
    'Tasks.retry': inStore(async (stores) => {
      await addFailedTask(stores);
      return [() => new c.Tasks(stores.store, 't').retry('a', { signal: stores.signal }), taskIn(stores.direct, 'a')];
    }),
    'Tasks.remove': inStore(async (stores) => {
      await addFailedTask(stores);
      return [() => new c.Tasks(stores.store, 't').remove('a', { signal: stores.signal }), taskIn(stores.direct, 'a')];
    }),
    'Task.checkpoint': inStore(async ({ store, direct }) => {
      await new c.Tasks(direct, 't').add('a', 0);
      const task = await firstTask(store);
      return [() => task.checkpoint(1), async () => (await new c.Tasks(direct, 't').get('a'))?.checkpoint];
    }),
    'Task.split': inStore(async ({ store, direct }) => {
      await new c.Tasks(direct, 't').add('a', 0);
      const task = await firstTask(store);
      return [() => task.split([1, 2]), async () => (await direct.list('tasks/t/tasks/')).entries.length];
    }),
    openSchedule: inStore(({ store, direct, signal, trial }) => [
      async () => trial.keep(await openSchedule(store, 's', hourly, () => {}, { signal })),
      async () => (await direct.list('')).entries.length,
    ]),
    'StoreSchedule.remove': inStore(async ({ store, under, signal, trial }) => {
      const schedule = trial.keep(await openSchedule(store, 's', hourly, () => {}));
      return [() => schedule.remove({ signal }), under('')];
    }),
    'Shards.runOwned': inStore(async ({ store, trial }) => {
      const shards = trial.subject(await openShards(store, { name: 's', count: 1, drainMs: 100 }));
      await shards.ownerOf('k');
      return [() => shards.runOwned('k', ({ signal }) => trial.write().then(() => signal.throwIfAborted()))];
    }),
    'Entities.get': inStore(async ({ store, signal, trial }) => {
      const rooms = await openEntities(store, {
        name: 's',
        count: 1,
        drainMs: 100,
        transport: trial.keep(new MemoryNetwork({ clock: trial.clock }).transport('a')),
        open: (_, context) => ({ load() {}, say: () => trial.write().then(() => context.signal.throwIfAborted()) }),
      });
      await trial.subject(rooms).get('k').load();
      return [() => rooms.get('k', { signal }).say()];
    }),
    'Fleet.set': inStore(({ store, under, signal }) => [
      () => new Fleet(store, 'f').set({ programs: {} }, { signal }),
      under('fleets/f/plan'),
    ]),
    'LeaseMutex.lock': onLease((client, options) => new LeaseMutex(client, 'a', quiet).lock(options)),
    'LeaseMutex.tryLock': onLease((client, options) => new LeaseMutex(client, 'a', quiet).tryLock(options)),
    'LeaseElection.campaign': onLease((client, options) => new LeaseElection(client, 'a', quiet).campaign(options)),
  },
};
