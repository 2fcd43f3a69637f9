import { once } from 'node:events';
import { createServer, get, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { memoryStore, Tasks } from 'quorate/coordination';
import { ClosedError, pause } from 'quorate/core';
import { GracefulServer } from 'quorate/http/node';
import { openSchedule } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { openEntities, openShards } from 'quorate/shards';
import { counter, defineState, openClient, openReplica } from 'quorate/state';
import { MemoryJournal } from 'quorate/storage/memory';
import { memoryStreams } from 'quorate/stream';
import { VirtualClock } from 'quorate/testing';
import { MemoryTransactionStore, openCoordinator, Outbox, saga, sqliteDatabase } from 'quorate/transaction';
import { MemoryNetwork } from 'quorate/transport/memory';
import { FinalError, decideRetry } from '../../src/core/waiting/retry-decision.ts';
import { addWork, closeAfterDrain, resetWork, resumeWork, setStopping } from '../../src/core/waiting/work.ts';
import { drainApp } from '../../src/services/app/drain.ts';

beforeEach(resetWork);
afterAll(resetWork);

/** Opens each service separately, without an app. Each function in `begin` triggers one kind of handler. */
function openParts() {
  const clock = new VirtualClock();
  const options = { clock, onError: () => {} };
  const store = memoryStore(options);
  const jobs = memoryJobs(options);
  const streams = memoryStreams(options);
  const handle = vi.fn<(signal: AbortSignal) => Promise<unknown>>();
  const order = saga('order', (step) => step('pay', ({ signal }) => handle(signal), { pivot: true }));
  const sagas = openCoordinator({ ...options, store: new MemoryTransactionStore({ clock }) });
  sagas.work([order]);
  const worker = jobs.queue('mails').work(({ signal }) => handle(signal));
  const consumer = streams.stream('sales', { partitions: 1 }).consume('mail', (_, { signal }) => handle(signal));
  const begin = {
    job: () => jobs.queue('mails').add(1),
    record: () => streams.stream('sales', { partitions: 1 }).append({ data: 1 }),
    step: () => sagas.start(order, 'order-1'),
    slot: () => openSchedule(store, 'report', { everyMs: 1000 }, ({ signal }) => handle(signal)),
  };
  const parts = { store, jobs, streams, sagas };
  const endsWithin = async (ms: number, promise: Promise<unknown>): Promise<boolean> => {
    const ended = vi.fn();
    void promise.then(ended);
    await clock.run(ms);
    return ended.mock.calls.length > 0;
  };
  const closeAll = () => Promise.all(Object.values(parts).map((part) => part.close()));
  onTestFinished(async () => void (await endsWithin(11_000, drainApp(parts).then(closeAll))));
  const useAll = () =>
    Promise.all([
      store.put('key', 'value'),
      jobs.queue('other').add(1),
      streams.stream('other').append({ data: 1 }),
      sagas.send('none', 'paid').catch((error: unknown) => expect(error).not.toBeInstanceOf(ClosedError)),
    ]);
  return { clock, parts, worker, consumer, handle, begin, endsWithin, closeAll, useAll };
}

describe.each(['job', 'record', 'step', 'slot'] as const)('shutdown during a running %s handler', (kind) => {
  async function openBusy() {
    const opened = openParts();
    const used = vi.fn();
    opened.handle.mockImplementation(() => pause(opened.clock, 5000).then(opened.useAll).then(used));
    await opened.endsWithin(2000, opened.begin[kind]());
    return { ...opened, used };
  }

  const closed = ['store', 'jobs', 'streams', 'sagas'] as const;
  it.each(kind === 'step' ? closed.slice(0, 3) : closed)(
    'lets the handler keep using every service when a stop signal closes %s first',
    async (name) => {
      const { parts, endsWithin, used } = await openBusy();
      setStopping(() => true);
      expect(await endsWithin(6000, parts[name].close())).toBe(true);
      expect(used).toHaveBeenCalledOnce();
    },
  );

  it('lets the handler keep using every service while its app closes', async () => {
    const other = openParts();
    const { parts, endsWithin, closeAll, used } = await openBusy();
    expect(await endsWithin(6000, drainApp(parts).then(closeAll))).toBe(true);
    expect(used).toHaveBeenCalledOnce();
    expect(other.worker.status().state).toBe('working');
  });
});

it.each(['stop', 'close', 'client'] as const)(
  'a replicated state stays usable by a running job during shutdown (%s)',
  async (how) => {
    const { clock, handle, begin, endsWithin } = openParts();
    const network = new MemoryNetwork({ clock });
    const state = defineState({ sold: counter() }, { sell: ({ sold }) => sold.add(1) });
    const opening = openReplica({
      clock,
      state,
      transport: network.transport('a'),
      journal: new MemoryJournal(),
      members: { a: null },
    });
    await endsWithin(1000, opening);
    const member = await opening;
    const client = openClient({ clock, state, transport: network.transport('b'), members: ['a'] });
    const sold = vi.fn();
    handle.mockImplementation(() =>
      pause(clock, 3000)
        .then(() => client.state.sell())
        .then(sold),
    );
    await endsWithin(1000, begin.job());
    setStopping(() => true);
    await endsWithin(4000, how === 'client' ? client.close() : member[how]());
    expect(sold).toHaveBeenCalledOnce();
    await endsWithin(1000, Promise.all([client.close(), member.close()]));
  },
);

it.each([[['step']], [['job', 'record', 'step']]] as const)(
  'shutdown aborts handlers that never finish after 8 s in total: %j',
  async (kinds) => {
    const { clock, parts, handle, begin, endsWithin } = openParts();
    handle.mockImplementation((signal) => pause(clock, 1e6, signal));
    await endsWithin(2000, Promise.all(kinds.map((kind) => begin[kind]())));
    setStopping(() => true);
    const closing = parts.store.close();
    expect([await endsWithin(7900, closing), await endsWithin(500, closing)]).toEqual([false, true]);
    expect(handle.mock.calls.map(([signal]) => signal.aborted)).toEqual(kinds.map(() => true));
  },
);

it('a closing app lets its running task finish and starts no new task', async () => {
  const { clock, parts, handle, endsWithin, closeAll, useAll } = openParts();
  const tasks = new Tasks(parts.store, 'reports');
  handle.mockImplementation(() =>
    pause(clock, 3000)
      .then(useAll)
      .then(() => null),
  );
  tasks.work(({ signal }) => handle(signal)).catch(() => {});
  await endsWithin(1000, Promise.all(['a', 'b', 'c'].map((id) => tasks.add(id, 1))));
  expect(await endsWithin(4000, drainApp(parts).then(closeAll))).toBe(true);
  expect(handle.mock.settledResults).toMatchObject([{ type: 'fulfilled' }]);
});

it('a closing app lets its shard handlers finish', async () => {
  const { clock, parts, handle, endsWithin, closeAll, useAll } = openParts();
  handle.mockImplementation((releasing) =>
    once(releasing, 'abort')
      .then(() => pause(clock, 500))
      .then(useAll),
  );
  await endsWithin(
    3000,
    openShards(parts.store, { name: 'rooms', count: 3, run: ({ releasing }) => handle(releasing) }),
  );
  await endsWithin(1000, drainApp(parts).then(closeAll));
  expect(handle.mock.settledResults.map(({ type }) => type)).toEqual(Array(3).fill('fulfilled'));
});

it('a closing app lets a method of an entity finish, and then its `close`', async () => {
  const { clock, parts, handle, endsWithin, closeAll, useAll } = openParts();
  handle.mockImplementation(() => pause(clock, 500).then(useAll));
  const opening = openEntities(parts.store, {
    name: 'rooms',
    count: 1,
    transport: new MemoryNetwork({ clock }).transport('a'),
    open: (_, { signal }) => ({ signal, say: async () => void (await handle(signal)) }),
    close: ({ signal }) => handle(signal),
  });
  const said = opening.then((rooms) => rooms.get('lobby').say());
  await clock.run(300);
  expect(await endsWithin(2000, drainApp(parts).then(closeAll))).toBe(true);
  await said;
  expect(handle.mock.settledResults.map(({ type }) => type)).toEqual(['fulfilled', 'fulfilled']);
});

it.each(['job', 'record'] as const)(
  '`resumeWork` resumes %s handling, but only after the engine has closed',
  async (kind) => {
    const { clock, parts, worker, consumer, handle, begin, endsWithin } = openParts();
    handle.mockImplementationOnce(() => pause(clock, 5000));
    await endsWithin(2000, begin[kind]());
    setStopping(() => true);
    void parts.store.close();
    await endsWithin(100, begin[kind]());
    resumeWork();
    await clock.run(6000);
    expect(handle).toHaveBeenCalledOnce();
    resumeWork();
    await clock.run(2000);
    expect(handle).toHaveBeenCalledTimes(2);
    expect([worker.status().state, consumer.status().state]).toEqual(['working', 'consuming']);
  },
);

it.each(['before', 'after'])('a worker closed %s `resumeWork` claims no more jobs', async (when) => {
  const { clock, parts, worker, handle, begin, endsWithin } = openParts();
  handle.mockImplementation(() => pause(clock, 500));
  await endsWithin(100, begin.job());
  setStopping(() => true);
  await endsWithin(1000, parts.streams.close());
  if (when === 'after') resumeWork();
  await endsWithin(100, worker.close());
  resumeWork();
  await endsWithin(1000, begin.job());
  expect(handle).toHaveBeenCalledOnce();
});

it('an app finishes draining even if its saga store does not respond', async () => {
  const { clock, parts, endsWithin } = openParts();
  const claim = vi
    .spyOn(MemoryTransactionStore.prototype, 'claim')
    .mockImplementation(() => pause(clock, 9000).then(() => []));
  await clock.run(2000);
  claim.mockRestore();
  expect(await endsWithin(1500, drainApp(parts))).toBe(true);
});

it('shutdown waits at most 9 s in total for a saga step that ignores its abort signal', async () => {
  const { clock, parts, handle, begin, endsWithin } = openParts();
  handle.mockImplementation(() => pause(clock, 15_000));
  await endsWithin(100, begin.step());
  setStopping(() => true);
  expect(
    await endsWithin(
      9100,
      parts.store.close().then(() => parts.jobs.close()),
    ),
  ).toBe(true);
});

it('closing the streams on a stop signal leaves an idle job worker running', async () => {
  const { clock, parts, worker, handle, begin, endsWithin } = openParts();
  handle.mockImplementation(() => pause(clock, 3000));
  await endsWithin(2000, begin.record());
  setStopping(() => true);
  expect(await endsWithin(4000, parts.streams.close())).toBe(true);
  expect(worker.status().state).toBe('working');
});

it('a closing stream engine waits for a job that its last handler added', async () => {
  const { clock, parts, worker, handle, begin, endsWithin, useAll } = openParts();
  handle.mockImplementationOnce(() =>
    pause(clock, 3000)
      .then(begin.job)
      .then(() => pause(clock, 500)),
  );
  handle.mockImplementationOnce(() => pause(clock, 2000).then(useAll));
  await endsWithin(2000, begin.record());
  setStopping(() => true);
  await endsWithin(6000, parts.streams.close());
  expect(worker.status().done).toBe(1);
});

it('a store stays open during shutdown until an in-flight HTTP request has finished', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  const web = new GracefulServer(server, { stopOnSignals: true });
  const store = memoryStore();
  await once(server, 'listening');
  get(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, (answer) => answer.resume());
  const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
  setStopping(() => true);
  const closing = store.close();
  await store.put('key', 'value');
  response.end();
  await closing;
  expect(web.status().state).toBe('closed');
});

it('a store stays open until a busy relay has sent its messages', async () => {
  const database = sqliteDatabase(new DatabaseSync(':memory:'));
  const outbox = new Outbox(database);
  await outbox.createTable();
  for (const body of [1, 2, 3]) await database.transaction((query) => outbox.add(query, { key: 'ann', body }));
  const store = memoryStore();
  const sent = vi.fn();
  setStopping(() => true);
  await new Promise((resolve) => {
    const relay = outbox.relay(async () => {
      resolve(store.close());
      await store.put('key', 'value').then(sent);
    });
    onTestFinished(() => relay.close());
  });
  expect(sent).toHaveBeenCalledTimes(3);
});

it('shutdown drains requests, then handlers, then background work, then closes the engine', async () => {
  const seen: string[] = [];
  for (const kind of ['background', 'handlers', 'requests'] as const) {
    const drain = async (handlersEnded?: Promise<unknown>): Promise<void> => {
      await handlersEnded;
      seen.push(kind);
      await new Promise(setImmediate);
      seen.push('ended');
    };
    onTestFinished(addWork({ kind, isBusy: () => kind === 'requests', drain }));
  }
  setStopping(() => true);
  await closeAfterDrain(null, async () => void seen.push('engine'));
  expect(seen.join(' ')).toBe('requests ended handlers ended background ended engine');
});

it('a `ClosedError` on the last attempt is retried only while the process is stopping', () => {
  const cause = new ClosedError('Streams');
  const errors = [new Error('no sale', { cause }), new Error('a bug'), new FinalError('no sale', { cause })];
  const judge = () => errors.map((error) => decideRetry(error, 1, { maxAttempts: 1, backoffMs: 1, maxBackoffMs: 1 }));
  expect(judge()[0]).toMatchObject({ isDead: true });
  setStopping(() => false);
  expect(judge()).toMatchObject([{ isDead: false, postponeMs: 1000 }, { isDead: true }, { isDead: true }]);
});
