import { createApp } from '../../../src/services/app/create-app.ts';
import { memoryEngine } from '../../../src/services/app/memory.ts';
import * as c from '../../../src/entries/coordination.ts';
import { openStoreClient, openStoreReplica, openStoreReplicaOn } from '../../../src/entries/coordination/embedded.ts';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { openSchedule, type Jobs } from '../../../src/entries/jobs.ts';
import { memoryJobs, openJobsClient, openJobsReplica } from '../../../src/entries/jobs/embedded.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { openReplicaRouter } from '../../../src/entries/replicas.ts';
import { defineService, method } from '../../../src/entries/rpc.ts';
import { openEntities, openShards, shardClient } from '../../../src/entries/shards.ts';
import { memoryStreams, openMemoryProjection, Projection, type Streams } from '../../../src/entries/stream.ts';
import { memorySegmentFiles, openStreamsClient, openStreamsReplica } from '../../../src/entries/stream/embedded.ts';
import { sqlStreams } from '../../../src/entries/stream/sql.ts';
import * as t from '../../../src/entries/transaction.ts';
import { fakeCluster } from '../../services/replicas/fake-cluster.ts';
import type { ClosingRows, Opened, Scene } from './scene.ts';

const HOURLY = { everyMs: 3_600_000 };
const LAYOUT = { name: 'rooms', count: 2 };
const ONE = { partitions: 1 };

async function consume(source: AsyncIterable<unknown>): Promise<void> {
  for await (const item of source) void item;
}

function storeCalls({ work, newId }: Scene, part: c.CoordinationStore): Opened {
  const calls = {
    get: () => part.get('a'),
    put: () => part.put('a', ''),
    openSession: () => part.openSession(),
    watch: () => consume(part.watch('a')),
    untilGone: () => part.untilGone('a'),
    lock: () => new c.Mutex(part, 'a').run(work),
  };
  return { part, calls, mayResolve: { lead: () => new c.Election(part, newId()).run(work) } };
}

function jobsCalls({ work }: Scene, part: Jobs): Opened {
  const queue = part.queue('q');
  const calls = {
    add: () => queue.add(1),
    result: async () => queue.result((await part.queue('unserved').add(1)).id),
    counts: () => queue.counts(),
    work: () => queue.work(work),
    schedule: () => queue.schedule('s', HOURLY),
  };
  return { part, calls };
}

function streamsCalls({ work, newId }: Scene, part: Streams): Opened {
  const stream = part.stream('s', ONE);
  const calls = {
    append: () => stream.append({ data: 1 }),
    status: () => stream.status(),
    consume: () => stream.consume(newId(), work),
    read: () => consume(stream.read({ follow: true })),
    untilCaughtUp: () => stream.group('unserved').untilCaughtUp(),
  };
  return { part, calls };
}

function sagaCalls({ work, newId }: Scene, part: t.Coordinator): Opened {
  const order = t.saga('order', async (step) => {
    await step('pay', work, { pivot: true });
    await step.select({ events: ['paid'], timeoutMs: 1000 });
  });
  part.work([order]);
  const calls = {
    run: () => part.run(order, newId()),
    start: () => part.start(order, 'started'),
    result: () => part.result('started'),
    send: () => part.send('started', 'paid'),
    work: () => part.work([order]),
  };
  return { part, calls };
}

/** The store is the part, because recipes have no `close` of their own. */
function recipe(calls: (store: c.CoordinationStore, scene: Scene) => Omit<Opened, 'part'>): ClosingRows[string] {
  return (scene) => {
    const part = scene.asPart(scene.store());
    return { part, ...calls(part, scene) };
  };
}

/** A relay is given its messages through the database, so a later `add` succeeds, and waits for another relay. */
function relayCalls(part: t.Relay, add: () => Promise<unknown>): Opened {
  return { part, mayResolve: { idle: () => (add().catch(() => {}), part.idle()), wake: part.wake } };
}

async function created<Tables extends { createTables(): Promise<unknown> }>(part: Tables): Promise<Tables> {
  return (await part.createTables(), part);
}

export default {
  memoryStore: (scene) => storeCalls(scene, c.memoryStore(scene.options)),
  createStore: (scene) => storeCalls(scene, scene.asPart(scene.store())),
  sqlStore: async (scene) =>
    storeCalls(scene, await created(sqlStore({ database: scene.database(), ...scene.options }))),
  openStoreReplica: async (scene) => storeCalls(scene, await scene.cluster(openStoreReplica)),
  openStoreReplicaOn: async (scene) =>
    storeCalls(
      scene,
      await scene.cluster(({ members, ...options }) =>
        openStoreReplicaOn(options, (given) => MultiPaxosNode.open({ ...given, members })),
      ),
    ),
  async openStoreClient(scene) {
    scene.peer(await openStoreReplica(scene.server()));
    return storeCalls(scene, openStoreClient({ ...scene.member('a'), members: ['b'] }));
  },
  'createStore: session': async (scene) => {
    const part = await scene.store().openSession();
    return { part, calls: { requireValid: () => part.requireValid() }, endsWithOwner: true };
  },
  'createStore: locks': recipe((store, { work }) => ({
    calls: {
      permit: () => new c.Semaphore(store, 'a', 1).run(work),
      read: () => new c.ReadWriteLock(store, 'a').read.run(work),
      tryLock: () => new c.Mutex(store, 'b').tryLock(),
      lockAll: () => c.lockAll([new c.Mutex(store, 'c'), new c.Mutex(store, 'd')]),
      campaign: () => new c.Election(store, 'a').campaign(),
      observe: () => consume(new c.Election(store, 'a').observe()),
      barrier: () => new c.Barrier(store, 'a', 9).wait(),
    },
  })),
  'createStore: values': recipe((store) => {
    const [settings, ids] = [new c.Settings(store, 'a', { initial: 0 }), new c.IdBlocks(store, 'a')];
    const calls = {
      set: () => settings.set(1),
      watch: () => consume(settings.watch()),
      take: () => ids.take(),
      nodeNumber: () => new c.NodeNumbers(store, 'a').take(),
      register: () => new c.Registry(store).register('api', { address: 'a:1' }),
      endpoints: () => consume(new c.Registry(store).endpoints('api')),
    };
    return { calls, mayResolve: { get: () => settings.get(), next: () => ids.next() } };
  }),
  'createStore: tasks': recipe((store, { work, newId }) => {
    const tasks = new c.Tasks(store, 'a');
    return { calls: { add: () => tasks.add(newId(), 1) }, mayResolve: { work: () => tasks.work(work) } };
  }),
  async Registry(scene) {
    const part = await new c.Registry(scene.store()).register('api', { address: 'a:1' });
    return {
      part,
      calls: { update: () => part.update({ weight: 2 }), drain: () => part.drain() },
      endsWithOwner: true,
    };
  },
  async openSchedule(scene) {
    const part = await openSchedule(scene.store(), 's', HOURLY, scene.work);
    return { part, calls: { info: () => part.info() }, endsWithOwner: true };
  },
  'openSchedule: running': async (scene) => ({
    part: await openSchedule(scene.store(), 's', { everyMs: 1000 }, scene.work),
    endsWithOwner: true,
  }),
  async openShards(scene) {
    const part = await openShards(scene.store(), { ...LAYOUT, run: scene.work });
    const mayResolve = { watch: () => consume(part.watch()) };
    return { part, calls: { ownerOf: () => part.ownerOf('key') }, mayResolve, endsWithOwner: true };
  },
  async openEntities(scene) {
    const open = () => ({ say: () => scene.work() });
    const part = await openEntities(scene.store(), { ...LAYOUT, transport: scene.transport(), open });
    const mayResolve = { subscribe: () => consume(part.subscribe('key')) };
    return { part, calls: { say: () => part.get('key').say() }, mayResolve, endsWithOwner: true };
  },
  async 'openEntities: without an owner'(scene) {
    const part = await openEntities<{ say(): void }>(scene.store(), { ...LAYOUT, transport: scene.transport() });
    const mayResolve = { subscribe: () => consume(part.subscribe('key')) };
    return { part, calls: { say: () => part.get('key').say() }, mayResolve, endsWithOwner: true };
  },
  async shardClient(scene) {
    const shards = scene.under(await openShards(scene.store(), { ...LAYOUT, owns: false }));
    const part = shardClient(shards, { transport: scene.transport() });
    const { say } = part.service(defineService('rooms', { say: method() }));
    return { part, calls: { say: () => say('key', undefined) } };
  },

  memoryJobs: (scene) => jobsCalls(scene, memoryJobs(scene.options)),
  Jobs: (scene) => jobsCalls(scene, scene.asPart(scene.jobs())),
  sqlJobs: async (scene) =>
    jobsCalls(scene, await created(sqlJobs({ database: scene.database(), ...scene.linkOptions }))),
  openJobsReplica: async (scene) =>
    jobsCalls(scene, await scene.cluster((options) => openJobsReplica({ ...options, ...scene.linkOptions }))),
  async openJobsClient(scene) {
    scene.peer(await openJobsReplica(scene.server()));
    return jobsCalls(scene, openJobsClient({ ...scene.member('a'), ...scene.linkOptions, members: ['b'] }));
  },
  'Jobs: worker': (scene) => {
    const queue = scene.jobs().queue('q');
    return { part: queue.work(scene.work), calls: { add: () => queue.add(1) }, endsWithOwner: true };
  },
  'Jobs: schedule': async (scene) => ({
    part: await scene.jobs().queue('q').schedule('s', { everyMs: 1000 }),
    endsWithOwner: true,
  }),

  memoryStreams: (scene) => streamsCalls(scene, memoryStreams(scene.options)),
  Streams: (scene) => streamsCalls(scene, scene.asPart(scene.streams())),
  sqlStreams: async (scene) =>
    streamsCalls(scene, await created(sqlStreams({ database: scene.database(), ...scene.linkOptions }))),
  openStreamsReplica: async (scene) =>
    streamsCalls(
      scene,
      await scene.cluster((options) =>
        openStreamsReplica({ ...options, ...scene.linkOptions, files: memorySegmentFiles() }),
      ),
    ),
  async openStreamsClient(scene) {
    scene.peer(await openStreamsReplica({ ...scene.server(), files: memorySegmentFiles() }));
    return streamsCalls(scene, openStreamsClient({ ...scene.member('a'), ...scene.linkOptions, members: ['b'] }));
  },
  'Streams: consumer': (scene) => {
    const stream = scene.streams().stream('s', ONE);
    const part = stream.consume('g', scene.work);
    const calls = { append: () => stream.append({ data: 1 }), replayDead: () => part.replayDead() };
    return { part, calls, endsWithOwner: true };
  },
  async openMemoryProjection(scene) {
    const stream = scene.streams().stream('s', ONE);
    const part = await openMemoryProjection(stream, { initial: () => 0, evolve: (count) => count + 1 });
    const calls = { append: () => stream.append({ data: 1 }), untilCaughtUp: () => part.untilCaughtUp() };
    return { part, calls, endsWithOwner: true };
  },
  async Projection(scene) {
    const stream = scene.streams().stream('s', ONE);
    const projection = new Projection(stream, 'p');
    const calls = { append: () => stream.append({ data: 1 }), untilReady: () => projection.untilReady(2) };
    return { part: await projection.run(1, scene.work), calls, endsWithOwner: true };
  },

  openCoordinator(scene) {
    const store = scene.remote(new t.MemoryTransactionStore({ clock: scene.clock }));
    return sagaCalls(scene, t.openCoordinator({ ...scene.options, store }));
  },
  'openCoordinator: in a database': async (scene) => {
    const store = new t.TransactionTable(scene.database());
    await store.createTables();
    return sagaCalls(scene, t.openCoordinator({ ...scene.options, store }));
  },
  'openCoordinator: worker': (scene) => {
    const store = scene.remote(new t.MemoryTransactionStore({ clock: scene.clock }));
    const coordinator = scene.under(t.openCoordinator({ ...scene.options, store }));
    const order = t.saga('order', (step) => step('pay', scene.work, { pivot: true }));
    const calls = { start: () => coordinator.start(order, scene.newId()) };
    return { part: coordinator.work([order]), calls, endsWithOwner: true };
  },
  async Outbox(scene) {
    const database = scene.database();
    const outbox = new t.Outbox(database);
    await outbox.createTable();
    const add = () => database.transaction((query) => outbox.add(query, { key: 'orders', body: 1 }));
    return relayCalls(outbox.relay(scene.work, { log: scene.log }), add);
  },
  async Notifications(scene) {
    const database = scene.database();
    const notifications = new t.Notifications(database);
    await notifications.createTable();
    const add = () => database.transaction((query) => notifications.add(query, { to: 'shop', about: 'a', body: 1 }));
    return relayCalls(notifications.relay(scene.work, { log: scene.log }), add);
  },
  openApp(scene) {
    const part = createApp(memoryEngine(scene.options), scene.options);
    const { store, jobs, streams, sagas } = part;
    const all = [
      storeCalls(scene, store),
      jobsCalls(scene, jobs),
      streamsCalls(scene, streams),
      sagaCalls(scene, sagas),
    ];
    const calls = all.flatMap(({ calls = {} }, index) =>
      Object.entries(calls).map(([name, call]) => [name + index, call]),
    );
    return { part, calls: Object.fromEntries(calls), mayResolve: { ready: () => part.ready() } };
  },
  async openReplicaRouter({ clock, options, work }) {
    const part = await openReplicaRouter({ servers: fakeCluster(clock).servers, ...options });
    const calls = { read: () => part.read(work), write: () => part.write(work) };
    return { part, calls, mayResolve: { noteWrite: () => part.noteWrite(part.session()) } };
  },
} satisfies ClosingRows;
