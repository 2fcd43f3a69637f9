// Rows for the services that store values in an engine. The quick and the system tests pass different engines.
import { QuorateError } from '../../../src/entries/core.ts';
import { expect, it } from 'vitest';
import { memoryStore, Settings, Tasks, type CoordinationStore, type Task } from '../../../src/entries/coordination.ts';
import { openSchedule, type Jobs } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { Aggregate, openMemoryProjection, toStream, type Streams } from '../../../src/entries/stream.ts';
import * as t from '../../../src/entries/transaction.ts';
import { edit, type Trip, type Trips, type Value } from './rule.ts';

type Open<Engine> = (trip: Trip) => Engine | Promise<Engine>;

export const jobTrips = (open: Open<Jobs>): Trips => ({
  async 'Jobs: an input'(trip) {
    const queue = (await open(trip)).queue<Value>(trip.name);
    const { id } = await trip.write((value) => queue.add(value));
    const [many] = await trip.write((input) => queue.addMany([{ input }]));
    for (const job of [id, many!.id]) await trip.read(async () => (await queue.get(job))!.input);
  },
  async 'Jobs: a result'(trip) {
    const queue = (await open(trip)).queue<null, Value>(trip.name);
    const { id } = await queue.add(null);
    await using _worker = queue.work(trip.result);
    const results = await Promise.all([queue.result(id), queue.result(id)]);
    results.forEach(trip.see);
    await trip.read(async () => (await queue.get(id))!.result);
  },
});

export const streamTrips = (open: Open<Streams>): Trips => ({
  async 'Streams toStream: a record'(trip) {
    const stream = (await open(trip)).stream<Value>(trip.name, { partitions: 1 });
    await trip.write((data) => stream.append({ data, headers: { a: '1' } }));
    const message = { id: 'm', key: 'k', attempt: 1, sequence: 1 };
    await trip.write((body) => toStream(stream)({ ...message, body }, { signal: new AbortController().signal }));
    for (let i = 0; i < 2; i++) {
      for await (const { data, headers } of stream.read({ follow: false })) {
        trip.see(data);
        expect(headers).not.toHaveProperty('edited');
        edit(headers);
      }
    }
  },
  async 'Aggregate openMemoryProjection: an event, and the state that holds it'(trip) {
    const stream = (await open(trip)).stream<Value>(trip.name, { versioned: true, partitions: 1 });
    const options = { initial: (): Value | null => null, evolve: (_: unknown, event: Value) => event };
    const aggregate = new Aggregate(stream, { ...options, decide: trip.result });
    for (let i = 0; i < 2; i++) {
      const { events, state } = await aggregate.execute('k', null, { id: 'once' });
      [events[0], state].forEach(trip.see);
    }
    await trip.read(async () => (await aggregate.load('k')).state);
    await using projection = await openMemoryProjection(stream, options);
    trip.see(projection.state);
  },
});

/** Runs the task `a` and its parts, and resolves with its result. */
async function runTask(tasks: Tasks<Value, Value>, handler: (task: Task<Value, Value>) => Promise<Value | void>) {
  const [stop, failure] = [new AbortController(), Promise.withResolvers<never>()];
  const run = (task: Task<Value, Value>) => handler(task).catch(failure.reject);
  const working = tasks.work(run, { signal: stop.signal });
  const finished = async (): Promise<void> => {
    while (!stop.signal.aborted && !/done|failed/.test((await tasks.get('a'))!.state)) await new Promise(setImmediate);
  };
  await Promise.race([finished(), failure.promise]).finally(() => (stop.abort(), working));
}

export const scheduleTrips: Trips = {
  async 'openSchedule: an input'(trip) {
    const [clock, seen] = [new VirtualClock(), [] as unknown[]];
    await using store = memoryStore({ clock });
    const run = (slot: { readonly input: Value }): void => void seen.push(slot.input);
    await using _schedule = await trip.write((input) => openSchedule(store, 's', { everyMs: 1000, input }, run));
    await clock.run(2500);
    seen.forEach(trip.see);
  },
  async 'Jobs: the input of a schedule'(trip) {
    const clock = new VirtualClock();
    await using jobs = memoryJobs({ clock });
    const queue = jobs.queue<Value>('q');
    await trip.write((input) => queue.schedule('s', { everyMs: 1000, input }));
    await using _worker = queue.work(({ input }) => trip.see(input));
    await clock.run(2500);
  },
};

export const storeTrips = (open: Open<CoordinationStore>): Trips => ({
  async 'Settings: a value'(trip) {
    const settings = new Settings<Value>(await open(trip), trip.name, { initial: { part: 0 } });
    trip.see((await trip.write((value) => settings.set(value))).value);
    await trip.read(async () => (await settings.get()).value);
  },
});

export const taskTrips = (open: Open<CoordinationStore>): Trips => ({
  async 'Tasks: an input'(trip) {
    const tasks = new Tasks<Value, Value>(await open(trip), trip.name);
    await trip.write((value) => tasks.add('a', value));
    await runTask(tasks, async ({ input }) => trip.see(input));
  },
  async 'Tasks: the input of a part'(trip) {
    const tasks = new Tasks<Value, Value>(await open(trip), trip.name);
    await tasks.add('a', { part: 0 });
    await runTask(tasks, async (task) => {
      if (task.id !== 'a') trip.see(task.input);
      else if ((await task.gather()) === null) await trip.write((value) => task.split([value]));
    });
  },
  async 'Tasks: a result'(trip) {
    const tasks = new Tasks<Value, Value>(await open(trip), trip.name, { maxAttempts: 1 });
    await tasks.add('a', { part: 0 });
    await runTask(tasks, async () => trip.result());
    const { error } = (await tasks.get('a'))!;
    if (error !== undefined) throw new QuorateError('not-encodable', error);
    await trip.read(async () => (await tasks.get('a'))!.result);
  },
  async 'Settings: the initial value, read before the first write and after a rollback'(trip) {
    const store = await open(trip);
    const settings = await trip.write((initial) => new Settings(store, trip.name, { initial }));
    await settings.rollback(0); // refuses or warns
    await trip.read(async () => (await settings.get()).value);
  },
});

export const sagaTrips = (open: Open<t.TransactionStore>): Trips => ({
  async 'saga: an input, the result of a step, and the result'(trip) {
    const seen: unknown[] = [];
    const echo = t.saga(trip.name, async (step, input: Value) => {
      seen.push(input, await step('read', trip.result));
      return trip.result();
    });
    await using coordinator = t.openCoordinator({ store: await open(trip) });
    coordinator.work([echo]);
    const [first, second] = await trip.write((value) =>
      Promise.all([coordinator.run(echo, trip.name, value), coordinator.run(echo, trip.name, value)]),
    );
    [first, second, ...seen].forEach(trip.see);
    await trip.read(() => coordinator.result(trip.name));
  },
  async 'saga: an event'(trip) {
    const waiting = t.saga(trip.name, (step) => step.event<Value>('paid'));
    await using coordinator = t.openCoordinator({ store: await open(trip) });
    coordinator.work([waiting]);
    await coordinator.start(waiting, trip.name);
    await trip.write((value) => coordinator.send(trip.name, 'paid', value));
    await trip.read(() => coordinator.result(trip.name));
  },
});

async function withTable<Part extends { createTable(): Promise<void> }>(part: Part): Promise<Part> {
  await part.createTable();
  return part;
}

/** Resolves with the first message that a relay sends. */
async function relayed(start: (send: (message: { body: unknown }) => void) => t.Relay): Promise<unknown> {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  await using _relay = start(({ body }) => resolve(body));
  return await promise;
}

/** Other systems read a body, so it is sent as plain JSON: a `Date` becomes its ISO string, and methods are dropped. */
const SENT_AS_JSON = ['Date', 'URL', 'class instance', 'object with toJSON'];
export const BODY_EXCEPTIONS = { 'Outbox: a body': SENT_AS_JSON, 'Notifications: a body': SENT_AS_JSON };

export const tableTrips = (open: () => t.Database): Trips => ({
  async 'Inbox BranchFence: a result, at the first call and at a repeat'(trip) {
    const inbox = await withTable(new t.Inbox(open()));
    await trip.read(async () => (await inbox.run({ consumer: 'c', id: trip.name }, trip.result)).result);
  },
  async 'inDatabase: a result, at the first call and at a repeat'(trip) {
    const branch = t.inDatabase(await withTable(new t.BranchFence(open())), { run: trip.result });
    await trip.read(() => branch.run({ transaction: trip.name, branch: 'b', signal: new AbortController().signal }));
  },
  async 'Outbox: a body'(trip) {
    const outbox = await withTable(new t.Outbox(open(), { table: `outbox_${trip.name}` }));
    const add = (query: t.Query) => trip.write((body) => outbox.add(query, { key: 'k', body }));
    await open().transaction(add);
    trip.see(await relayed((send) => outbox.relay(send)));
  },
  async 'Notifications: a body'(trip) {
    const notifications = await withTable(new t.Notifications(open(), { table: `notices_${trip.name}` }));
    const add = (query: t.Query) => trip.write((body) => notifications.add(query, { to: 'a', about: 'k', body }));
    await open().transaction(add);
    trip.see(await relayed((send) => notifications.relay(send)));
  },
});

export function testStoredBytes(open: () => CoordinationStore | Promise<CoordinationStore>): void {
  it('a store keeps the bytes of a write, although the caller edits them before it resolves', async () => {
    await using store = await open();
    await using session = await store.openSession();
    const bytes = Uint8Array.of(1, 2);
    const writes = [store.put('bytes/a', bytes), store.enqueue('bytes/', 'b', bytes, { session })];
    edit(bytes);
    await Promise.all(writes);
    edit((await store.get('bytes/a'))!.bytes);
    expect((await store.list('bytes/')).entries.map((entry) => entry.bytes.join())).toEqual(['1,2', '1,2']);
  });
}
