import { DatabaseSync } from 'node:sqlite';
import { exploreFaults, fake, openTestApp, type DatabaseTestApp } from 'quorate/app/testing';
import { Mutex, Tasks } from 'quorate/coordination';
import { Outbox, saga } from 'quorate/transaction';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Timeline } from '../../../../src/tools/testing/state/timeline.ts';
import { sleep } from './shop.ts';

const HOUR = 3_600_000;
const database = new DatabaseSync(':memory:');

type App = ReturnType<DatabaseTestApp['client']>;
type Send = () => Promise<void>;
interface Part {
  readonly code: string;
  start(app: App, send: Send): unknown;
  add(app: App): Promise<unknown>;
}

const backoff = { backoffMs: HOUR, maxBackoffMs: HOUR };
const tasksOf = (app: App) => new Tasks(app.store, 't', { ttlMs: HOUR, retryMs: HOUR });
const sagaOf = (send: Send) => saga('s', (step) => step('send', send), { firstPauseMs: HOUR, timeoutMs: 9 * HOUR });

const parts: Record<string, Part> = {
  job: {
    code: 'the handler of the queue q',
    start: (app, send) => app.jobs.queue('q', backoff).work(send, { ttlMs: HOUR }),
    add: (app) => app.jobs.queue('q').add(1),
  },
  'job with its own backoff': {
    code: 'the handler of the queue q',
    start: (app, send) =>
      app.jobs.queue('q', { timeoutMs: 2 * HOUR }).work(() => send().catch(() => sleep(HOUR).then(send))),
    add: (app) => app.jobs.queue('q').add(1),
  },
  record: {
    code: 'the handler of the group g of the stream s',
    start: (app, send) => app.streams.stream('s', { partitions: 1 }).consume('g', send, { ...backoff, ttlMs: HOUR }),
    add: (app) => app.streams.stream('s').append({ data: 1 }),
  },
  saga: {
    code: 'the step send of s',
    start: (app, send) => app.sagas.work([sagaOf(send)]),
    add: (app) =>
      app.sagas.start(
        sagaOf(async () => {}),
        'id',
      ),
  },
  task: {
    code: 'the handler of the tasks t',
    start: (app, send) => void tasksOf(app).work(send),
    add: (app) => tasksOf(app).add('id', 1),
  },
  message: {
    code: 'the relay of quorate_outbox',
    async start(app, send) {
      const outbox = new Outbox(app.database);
      await outbox.createTable();
      outbox.relay(send, { ttlMs: HOUR, pausesMs: [HOUR], log() {} });
    },
    add: (app) => app.database.transaction((query) => new Outbox(app.database).add(query, { key: 'k', body: 1 })),
  },
};

const open = (main: (app: App) => unknown, options: object = { database }) =>
  openTestApp(
    { members: 1, coordinator: { leaseMs: HOUR }, ...options },
    async (app) => void (await main(app as App)),
  ) as unknown as Promise<DatabaseTestApp>;

describe.each(['crash', 'rejection'])('after a %s, with a lease and a backoff of an hour', (fault) => {
  it.each(Object.entries(parts))('`withFaults` waits for the %s, but not for a delayed job', async (_, part) => {
    async function scenario() {
      const done: string[] = [];
      const send = fake('send', async () => void done.push('sent'));
      await using world = await open((app) => {
        app.jobs.queue('later').work(() => void done.push('later'));
        return part.start(app, send);
      });
      const client = world.client();
      await client.jobs.queue('later').add(1, { delayMs: 3 * HOUR });
      await world.withFaults(() => part.add(client));
      expect(done).toEqual(['sent']);
    }
    await exploreFaults(scenario, { replay: `${fault} at ${part.code}: before send #1` });
  });
});

it.each([
  ['a database', { database }],
  ['an embedded cluster', {}],
])('on %s, a freeze outlasts a lock of an hour, and the workload does not time out', async (_, options) => {
  async function scenario() {
    const events: string[] = [];
    const write = fake('write', async (id: string) => void events.push(id));
    await using world = await open(() => {}, { ...options, members: 3 });
    const update = (id: string) =>
      world.runOn(id, async (app) => {
        const mutex = new Mutex(app.store, 'm', { ttlMs: HOUR });
        const stillHolds = await mutex
          .run(async (grant) => write(id).then(() => grant.requireHeld()))
          .then(
            () => true,
            () => false,
          );
        events.push(`${id} holds: ${stillHolds}`);
      });
    await world.withFaults(() => Promise.all([update('a'), sleep(1000).then(() => update('b'))]));
    expect(events).toEqual(['b', 'b holds: true', 'a', 'a holds: false']);
  }
  await exploreFaults(scenario, { replay: 'freeze at the holder of locks/m: before write #1' });
});

it('a running job and a running saga keep their long leases while that of a crashed process expires', async () => {
  async function scenario() {
    let starts = 0;
    const run = async () => (starts++, void (await sleep(0.9 * HOUR)));
    const crashes = fake('crashes', async () => {});
    const start = (app: App) => [app.jobs.queue('q').work(run, { ttlMs: HOUR / 4 }), app.sagas.work([sagaOf(run)])];
    await using world = await open(start, { database, members: 3, coordinator: { leaseMs: HOUR / 4 } });
    await Promise.all([world.stop('c'), world.advance(1000)]);
    await Promise.all([parts['job']!.add(world.client()), parts['saga']!.add(world.client())]);
    await world.advance(2000);
    await world.restart('c');
    const locked = () => world.runOn('c', (app) => new Mutex(app.store, 'm', { ttlMs: HOUR }).run(crashes));
    await world.withFaults(() => locked().catch(() => {}));
    expect(starts).toBe(2);
  }
  await exploreFaults(scenario, { replay: 'crash at the holder of locks/m: before crashes #1' });
});

it('`withFaults` waits neither for an unused lease, nor for a retry that is also pending without a fault', async () => {
  await exploreFaults(
    async () => {
      let attempts = 0;
      await using world = await open((app) => {
        app.jobs.queue('unused').work(() => {}, { ttlMs: HOUR });
        app.jobs.queue('later').work(() => void (attempts = NaN));
        app.jobs.queue('q', backoff).work(() => Promise.reject(new Error(`attempt ${++attempts}`)));
      });
      await world
        .client()
        .jobs.queue('later')
        .add(1, { delayMs: HOUR / 4 });
      await world.withFaults(() => world.client().jobs.queue('q').add(1));
      expect(attempts).toBeLessThanOrEqual(2);
    },
    { maxRuns: 4 },
  );
});

it('`withFaults` waits for a retry after a timeout, although another job of the queue always fails', async () => {
  async function scenario() {
    const sent = new Set<unknown>();
    const send = fake('send', async (to: unknown) => {
      if (to === 'nobody') throw new Error('no such mailbox');
      sent.add(to);
    });
    const start = (app: App) => {
      const mutex = new Mutex(app.store, 'm', { ttlMs: 60_000 });
      app.jobs.queue('q', backoff).work(({ input }) => mutex.run(() => send(input), { timeoutMs: 5000 }));
    };
    await using world = await open(start, { database, members: 3, onError() {} });
    const queue = world.client().jobs.queue('q');
    await world.withFaults(() => queue.addMany([{ input: 'nobody' }, { input: 'ann' }]));
    expect([...sent]).toEqual(['ann']);
  }
  await exploreFaults(scenario, { maxRuns: 6 });
});

it('an embedded app skips idle time while a job waits for the lock of a crashed process, and keeps that job', async () => {
  const step = vi.spyOn(Timeline.prototype, 'step');
  onTestFinished(() => step.mockRestore());
  async function scenario() {
    const events: string[] = [];
    const write = fake('write', async () => void events.push('written'));
    const start = (app: App) => {
      const mutex = new Mutex(app.store, 'm', { ttlMs: HOUR });
      app.jobs.queue('q').work(({ attempt }) => (events.push(`attempt ${attempt}`), mutex.run(write)));
    };
    await using world = await open(start, { members: 3, onError() {} });
    await world.withFaults(() => parts['job']!.add(world.client()));
    expect(events).toEqual(['attempt 1', 'attempt 2', 'written']);
  }
  await exploreFaults(scenario, { replay: 'crash at the holder of locks/m: before write #1' });
  expect(step.mock.calls.length).toBeLessThan(30_000);
});

it('a workload that hangs still times out', async () => {
  await using world = await open(() => {});
  await expect(world.withFaults(() => new Promise(() => {}), { timeoutMs: 5000 })).rejects.toThrow('within 5000 ms');
});

it('random faults with long leases repeat with the seed', async () => {
  async function run() {
    const sent = new Set<unknown>();
    const send = fake('send', async (id: unknown) => void sent.add(id));
    const options = { database, members: 3, seed: 2, onError() {} };
    await using world = await open(
      (app) => app.jobs.queue('q', backoff).work(({ input }) => send(input), { ttlMs: HOUR }),
      options,
    );
    await world.withFaults(() => Promise.all([1, 2, 3].map((input) => world.client().jobs.queue('q').add(input))));
    expect(sent.size).toBe(3);
    return world.trace;
  }
  expect(await run()).toBe(await run());
});

it.each([1, 2, 3, 4, 5, 6])('random faults wait for a lease of two minutes by default (seed %i)', async (seed) => {
  const sent = new Set<string>();
  const send = fake('send', async (id: string) => void sent.add(id));
  await using world = await openTestApp({ database, seed, onError() {} }, (app) =>
    app.jobs.queue('q').work((job) => send(job.id), { ttlMs: 120_000 }),
  );
  await world.withFaults(async () => {
    for (let i = 0; i < 5; i++) await world.client().jobs.queue('q').add(i);
  });
  expect(sent.size).toBe(5);
});
