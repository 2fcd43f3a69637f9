// A call in flight rejects with the reason of its signal, so the library's own signals must not say `failed`.
import { describe, expect, it, onTestFinished } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import * as c from '../../../src/entries/coordination.ts';
import { httpStatusOf, meaningOf } from '../../../src/entries/core.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { LeaseElection, LeaseMutex } from '../../../src/entries/kubernetes.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { openEntities, openShards } from '../../../src/entries/shards.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { memoryStreams } from '../../../src/entries/stream.ts';
import { MemoryTransactionStore, openCoordinator, saga } from '../../../src/entries/transaction.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { memoryNodeOptions, noopStateMachine } from '../../host/log/house-scenes.ts';
import { LeaseServer, type LeaseObject, type Method } from '../../services/kubernetes/api-server.ts';
import { clientOn } from '../../services/kubernetes/world.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

function setUp() {
  const time = new VirtualTime();
  const reports: unknown[] = [];
  const options = { clock: time.clock, log() {} };
  const engine = new MemoryEngine(time.clock);
  const store = c.createStore(engine, { onError: (error) => void reports.push(error) });
  const server = new LeaseServer();
  const kubernetes = clientOn(time.clock, async ({ method, body }) =>
    server.handle(method as Method, body === undefined ? undefined : (JSON.parse(body) as LeaseObject)),
  );
  onTestFinished(() => time.settled(store.close()));
  return { time, options, store, kubernetes, reports, loseSessions: () => engine.close() };
}

interface Held {
  readonly signal: AbortSignal;
  requireHeld?(): void;
  requireValid?(): void;
}

/** Resolves with the first argument of a handler, which runs until the signal of that argument aborts. */
function given<Argument extends Held>(
  start: (handler: (held: Argument) => Promise<void>) => unknown,
): Promise<Argument> {
  return new Promise((resolve) => {
    const handler = (held: Argument): Promise<void> =>
      new Promise((end) => (resolve(held), held.signal.addEventListener('abort', () => end())));
    Promise.resolve(start(handler)).catch(() => {});
  });
}

/** A signal, the event that aborts it, and a call that is refused afterwards. */
type Source = (fixture: ReturnType<typeof setUp>) => Promise<[Held, end: () => unknown, call?: () => unknown]>;

const SOURCES: Readonly<Record<string, Source>> = {
  'a session that is closed': async ({ store }) => {
    const session = await store.openSession();
    return [session, () => session.close(), () => store.put('k', 'v', { session })];
  },
  'a session that is lost': async ({ store, loseSessions }) => {
    const session = await store.openSession();
    return [session, loseSessions, () => store.enqueue('q/', 'k', 'v', { session })];
  },
  'a lock whose session is lost': async ({ store, loseSessions }) => {
    const grant = await new c.Mutex(store, 'm').lock();
    return [grant, loseSessions];
  },
  'a lock whose key is deleted': async ({ store }) => {
    const grant = await new c.Mutex(store, 'm').lock();
    return [grant, () => store.delete(grant.key)];
  },
  'a lock whose store closes': async ({ store }) => {
    const grant = await given<c.Grant>((handler) => new c.Mutex(store, 'm').run(handler));
    return [grant, () => store.close()];
  },
  'several locks': async ({ store, loseSessions }) => {
    const held = await c.lockAll([new c.Mutex(store, 'a'), new c.Mutex(store, 'b')]);
    return [held, loseSessions];
  },
  'a leader that resigns': async ({ store }) => {
    const election = new c.Election(store, 'e');
    const grant = await election.campaign();
    return [grant, () => election.resign(), () => grant.requireHeld()];
  },
  "a leader's work": async ({ store }) => {
    const election = new c.Election(store, 'e');
    return [await given<c.Grant>((handler) => election.run(handler)), () => election.resign()];
  },
  'a task that is removed': async ({ store }) => {
    const tasks = new c.Tasks(store, 't');
    await tasks.add('a', 0);
    const task = await given<c.Task>((handler) => tasks.work(handler));
    return [task, () => tasks.remove('a').then(() => task.checkpoint(1)), () => task.checkpoint(2)];
  },
  'a Lease that is lost': async ({ kubernetes }) => {
    const grant = await new LeaseMutex(kubernetes, 'a', { onError() {} }).lock();
    return [grant, () => kubernetes.close()];
  },
  'a Lease whose leader resigns': async ({ kubernetes }) => {
    const election = new LeaseElection(kubernetes, 'a');
    return [await election.campaign(), () => election.resign()];
  },
  'a shard that is released': async ({ store }) => {
    const shards = await openShards(store, { name: 's', count: 1 });
    await shards.ownerOf('k');
    return [shards.owned(0)!, () => shards.close()];
  },
  'an entity that closes': async ({ store }) => {
    const transport = new MemoryNetwork({ clock: store.clock }).transport('a');
    let held!: { readonly signal: AbortSignal };
    const open = (_: string, context: typeof held) => ((held = context), { load() {} });
    const rooms = await openEntities(store, { name: 's', count: 1, transport, open });
    await rooms.get('k').load();
    return [held, () => rooms.close()];
  },
  'a job whose worker closes': async ({ options }) => {
    const jobs = memoryJobs(options);
    await jobs.queue('q').add(0);
    return [await given((handler) => jobs.queue('q').work(handler)), () => jobs.close()];
  },
  'a record whose group is paused': async ({ options }) => {
    const streams = memoryStreams(options);
    const stream = streams.stream('s');
    await stream.append({ data: 0 });
    const delivery = await given((handler) => stream.consume('g', (_, held) => handler(held), { from: 'start' }));
    return [delivery, () => stream.group('g').pause()];
  },
  'a step whose coordinator closes': async ({ time: { clock } }) => {
    const coordinator = openCoordinator({ store: new MemoryTransactionStore({ clock }), clock, onProblem() {} });
    const context = await given((handler) => {
      const definition = saga('s', (step) => step('wait', handler));
      coordinator.work([definition]);
      return coordinator.start(definition, 'id');
    });
    return [context, () => coordinator.close()];
  },
  "a Raft leader's handle": async ({ options }) => {
    const node = await RaftNode.open({ ...memoryNodeOptions('a'), stateMachine: noopStateMachine, ...options });
    onTestFinished(() => node.close());
    const leadership = await node.lead();
    return [leadership, () => leadership.close(), () => leadership.send(Uint8Array.of(1))];
  },
};

it.each(Object.entries(SOURCES))('the signal of %s says unknown, and a later call says failed', async (_, source) => {
  const fixture = setUp();
  const { time } = fixture;
  const [{ signal }, end, call] = await time.settled(source(fixture));
  Promise.resolve(end()).catch(() => {});
  await time.until(() => signal.aborted);
  expect(meaningOf(signal.reason).outcome).toBe('unknown');
  if (call === undefined) return;
  const refusal = await time.rejection((async () => call())());
  expect(meaningOf(refusal).outcome).toBe('failed');
  expect(httpStatusOf(signal.reason)).toBe(httpStatusOf(refusal));
});

it.each([
  'a session that is closed',
  'a session that is lost',
  'a lock whose session is lost',
  'several locks',
  'a Lease that is lost',
  'a shard that is released',
])('the check of %s throws the reason of its signal', async (name) => {
  const fixture = setUp();
  const { time } = fixture;
  const [held, end] = await time.settled(SOURCES[name]!(fixture));
  const { signal } = held;
  void end();
  await time.until(() => signal.aborted);
  expect(await time.rejection((async () => (held.requireHeld ?? held.requireValid)!.call(held))())).toBe(signal.reason);
});

it('the check of a lost Lease says failed if its signal was never read', async () => {
  const fixture = setUp();
  const [grant, end] = await fixture.time.settled(SOURCES['a Lease that is lost']!(fixture));
  void end();
  await fixture.time.clock.run(60_000);
  expect(() => grant.requireHeld!()).toThrow(expect.objectContaining({ code: 'session-lost', outcome: 'failed' }));
});

describe('a wait that had no effect keeps the outcome failed', () => {
  const waits: Readonly<Record<string, (store: c.CoordinationStore) => Promise<unknown>>> = {
    'Mutex.lock': (store) => new c.Mutex(store, 'm').lock(),
    'Semaphore.acquire': (store) => new c.Semaphore(store, 's', 1).acquire(),
    'Election.campaign': (store) => new c.Election(store, 'e').campaign(),
    lockAll: (store) => c.lockAll([new c.Mutex(store, 'a'), new c.Mutex(store, 'b')]),
  };

  it.each(Object.entries(waits))('%s, when the store closes while another caller holds it', async (_, acquire) => {
    const { time, store } = setUp();
    await time.settled(acquire(store));
    const waiting = acquire(store);
    await time.clock.run(100);
    void store.close();
    expect(await time.rejection(waiting)).toMatchObject({ code: 'closed', outcome: 'failed' });
  });
});

it("does not report a leader's work that ends with the error of requireHeld", async () => {
  const { time, store, reports } = setUp();
  const election = new c.Election(store, 'e');
  let hasStarted = false;
  void election
    .run(async (grant) => {
      hasStarted = true;
      await sleepInBackground(time.clock, Infinity, grant.signal);
      grant.requireHeld();
    })
    .catch(() => {});
  await time.until(() => hasStarted);
  await time.settled(election.resign());
  expect(reports).toEqual([]);
});
