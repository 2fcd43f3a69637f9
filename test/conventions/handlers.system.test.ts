import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { sleepInBackground } from '../../src/core/waiting/index.ts';
import { memoryStore, Tasks } from '../../src/entries/coordination.ts';
import { FinalError, openSchedule } from '../../src/entries/jobs.ts';
import { memoryJobs } from '../../src/entries/jobs/embedded.ts';
import { memoryStreams } from '../../src/entries/stream.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { Inbox, Notifications, Outbox, sqliteDatabase } from '../../src/entries/transaction.ts';
import { consumeRabbitMq } from '../../src/entries/transaction/rabbitmq.ts';
import { drive } from '../services/jobs/drive.ts';
import { intercept } from '../services/transaction/intercept.ts';
import { MockAmqp } from '../services/transaction/rabbitmq/mock-amqp.ts';

type Handler = (id: string, signal: AbortSignal) => Promise<unknown>;

/** A service that runs user handlers. */
interface HandlerService {
  /** The rules that apply to this service. */
  readonly has: readonly ('timeout' | 'order' | 'keys' | 'retries' | 'final' | 'drain')[];
  /** Starts the service, which handles {@link IDS} one at a time. */
  readonly open: (handle: Handler) => Promise<{ close(): Promise<unknown> }>;
}

/** Work item ids. The first letter is the ordering key. */
const IDS = ['a1', 'a2', 'b1'];
const timeoutMs = 1000;
const maxStuckMs = 6000;
const drainMs = 100;

let clock: VirtualClock;
let reports: string[];
beforeEach(() => {
  clock = new VirtualClock(0, 1.8e12 - 1);
  reports = [];
});
const onError = (error: unknown): void => void reports.push(String(error));
const log = (_level: string, message: string): void => void reports.push(message);
const sleep = (ms: number, signal?: AbortSignal) => sleepInBackground(clock, ms, signal);
const advance = (ms: number) => drive(clock, sleep(ms), 100);
const openDatabase = () => intercept(sqliteDatabase(new DatabaseSync(':memory:')), (_, run) => run(), clock);

const services: Record<string, HandlerService> = {
  jobs: {
    has: ['timeout', 'order', 'keys', 'retries', 'final', 'drain'],
    async open(handle) {
      const jobs = memoryJobs({ clock, log });
      const queue = jobs.queue('q', { timeoutMs, maxStuckMs, backoffMs: 10 });
      await queue.addMany(IDS.map((id) => ({ id, input: 1, key: id[0]! })));
      queue.work(({ id, signal }) => handle(id, signal), { drainMs, ttlMs: 1000, onError });
      return jobs;
    },
  },
  schedules: {
    has: ['timeout', 'order', 'drain'],
    open(handle) {
      let runs = 0;
      const run = ({ signal }: { signal: AbortSignal }) => handle(`a${++runs}`, signal);
      const options = { timeoutMs, maxStuckMs, drainMs, onError };
      return openSchedule(memoryStore({ clock, log }), 's', { everyMs: 1000 }, run, options);
    },
  },
  consumers: {
    has: ['timeout', 'order', 'keys', 'retries', 'final', 'drain'],
    async open(handle) {
      const streams = memoryStreams({ clock, log, onError });
      const stream = streams.stream('s', { partitions: 1 });
      await stream.append(IDS.map((id) => ({ id, data: 1, key: id[0]! })));
      stream.consume('g', ({ id }, { signal }) => handle(id, signal), {
        timeoutMs,
        maxStuckMs,
        drainMs,
        backoffMs: 10,
        concurrency: 1,
      });
      return streams;
    },
  },
  tasks: {
    has: ['timeout', 'retries', 'drain'],
    async open(handle) {
      const tasks = new Tasks(memoryStore({ clock, log }), 't', { retryMs: 10, onError });
      for (const id of IDS) await tasks.add(id, 1);
      const stop = new AbortController();
      const working = tasks.work(({ id, signal }) => handle(id, signal), { timeoutMs, signal: stop.signal });
      return { close: () => (stop.abort(), working) };
    },
  },
  outboxes: {
    has: ['timeout', 'order', 'keys', 'retries', 'drain'],
    async open(handle) {
      const outbox = new Outbox(openDatabase());
      await outbox.createTable();
      for (const id of IDS)
        await outbox.database.transaction((query) => outbox.add(query, { id, key: id[0]!, body: 1 }));
      return outbox.relay(({ id }, { signal }) => handle(id, signal), {
        timeoutMs,
        maxStuckMs,
        pausesMs: [10],
        concurrency: 1,
        onError,
      });
    },
  },
  notifications: {
    has: ['timeout', 'retries', 'drain'],
    async open(handle) {
      const database = openDatabase();
      const notices = new Notifications(database);
      await notices.createTable();
      for (const id of IDS)
        await database.transaction((query) => notices.add(query, { id, to: id, about: id, body: 1 }));
      return notices.relay(({ id }, { signal }) => handle(id, signal), {
        timeoutMs,
        pausesMs: [10],
        concurrency: 1,
        onError,
      });
    },
  },
  RabbitMQ: {
    has: ['retries', 'final', 'drain'],
    async open(handle) {
      const inbox = new Inbox(openDatabase());
      await inbox.createTable();
      const broker = new MockAmqp();
      const options = {
        queue: 'q',
        deadLetters: 'reject' as const,
        inbox,
        backoffMs: 10,
        drainMs,
        clock,
        log,
        onError,
      };
      const consumer = consumeRabbitMq(
        async () => broker,
        options,
        ({ id }, { signal }) => handle(id, signal),
      );
      await sleep(200);
      broker.deliver(...IDS);
      return consumer;
    },
  },
};

/**
 * Opens a service and waits for its first handler call, which runs `first`. `events` records the id of each later call,
 * and `end` when the first call settles.
 */
async function start(name: string, first: (signal: AbortSignal) => Promise<unknown>) {
  const events: string[] = [];
  let calls = 0;
  const handle: Handler = async (id, signal) =>
    calls++ === 0 ? first(signal).finally(() => events.push('end')) : events.push(id);
  const part = await drive(clock, services[name]!.open(handle), 100);
  const close = () => drive(clock, part.close(), 100);
  onTestFinished(async () => void (await close()));
  while (calls === 0) await advance(100);
  return { events, close };
}

const servicesWith = (rule: HandlerService['has'][number]) =>
  Object.keys(services).filter((name) => services[name]!.has.includes(rule));
const cleanUp = (signal: AbortSignal) => sleep(Infinity, signal).then(() => sleep(600));

describe('a handler that honours its abort signal', () => {
  it.each(servicesWith('timeout'))('times out and finishes its cleanup before other work starts (%s)', async (name) => {
    const { events } = await start(name, cleanUp);
    await advance(4000);
    expect(events[0]).toBe('end');
    expect(events).toContain('a2');
    expect(reports).toContainEqual(expect.stringContaining('1000 ms'));
    expect(reports.join()).not.toContain('has not stopped');
  });

  it.each(servicesWith('drain'))('finishes its cleanup before `close` resolves (%s)', async (name) => {
    const { events, close } = await start(name, cleanUp);
    await close();
    expect(events).toEqual(['end']);
  });
});

describe('a handler that ignores its abort signal', () => {
  it.each(servicesWith('order'))('blocks its key until it returns, and is reported as stuck (%s)', async (name) => {
    const { events } = await start(name, () => sleep(5000));
    await advance(8000);
    expect(events.find((event) => event !== 'b1')).toBe('end');
    expect(events).toContain('a2');
    expect(reports.filter((report) => report.includes('has not stopped'))).toHaveLength(1);
  });

  it.each(servicesWith('order'))('stops blocking its key after `maxStuckMs` (%s)', async (name) => {
    const { events } = await start(name, () => sleep(Infinity));
    await advance(7500);
    expect(events).not.toContain('a2');
    await advance(2500);
    expect(events).toContain('a2');
  });

  it.each(servicesWith('keys'))('does not block other keys (%s)', async (name) => {
    const { events } = await start(name, () => sleep(Infinity));
    await advance(4000);
    expect(events).toEqual(['b1']);
  });

  it.each(servicesWith('timeout').filter((name) => !servicesWith('order').includes(name)))(
    'is retried after its timeout if the service guarantees no ordering (%s)',
    async (name) => {
      const { events } = await start(name, () => sleep(Infinity));
      await advance(5000);
      expect(events.sort()).toEqual(IDS);
    },
  );

  it.each(servicesWith('drain'))('does not block `close` (%s)', async (name) => {
    const { events, close } = await start(name, () => sleep(4000));
    await close();
    expect(events).toEqual([]);
  });
});

describe('retries of a failed handler', () => {
  const failWith = (cause: Error) => () => Promise.reject(new Error('wrapped', { cause }));

  it.each(servicesWith('retries'))("waits for the `retryAfterMs` of the error's cause (%s)", async (name) => {
    const { events } = await start(name, failWith(Object.assign(new Error('busy'), { retryAfterMs: 3000 })));
    await advance(2500);
    expect(events).not.toContain('a1');
    await advance(2500);
    expect(events).toContain('a1');
  });

  it.each(servicesWith('retries'))(
    'stops retrying on a wrapped `FinalError` only if the service has dead letters (%s)',
    async (name) => {
      const { events } = await start(name, failWith(new FinalError('no')));
      await advance(3000);
      expect(events).toContain('a2');
      expect(events.includes('a1')).toBe(!servicesWith('final').includes(name));
    },
  );

  it.each(['outboxes', 'notifications'])(
    'waits for the Retry-After header of a failed response that the handler returns (%s)',
    async (name) => {
      const { events } = await start(name, async () => ({ ok: false, headers: new Map([['retry-after', '3']]) }));
      await advance(2500);
      expect(events).not.toContain('a1');
      await advance(2500);
      expect(events).toContain('a1');
    },
  );
});

describe('a handler that returns without doing its work', () => {
  const starts: Record<string, (handler: () => unknown) => unknown> = {
    jobs: (handler) => memoryJobs({ clock }).queue('q').work(handler),
    schedules: (handler) => openSchedule(memoryStore({ clock }), 's', { everyMs: 1000 }, handler),
    consumers: (handler) => memoryStreams({ clock }).stream('s').consume('g', handler),
    tasks: (handler) => new Tasks(memoryStore({ clock }), 't').work(handler, { signal: AbortSignal.abort() }),
    outboxes: (handler) => new Outbox(openDatabase()).relay(handler),
    notifications: (handler) => new Notifications(openDatabase()).relay(handler),
    RabbitMQ: (handler) =>
      consumeRabbitMq(async () => new MockAmqp(), { queue: 'q', inbox: new Inbox(openDatabase()), clock }, handler),
  };

  it.each(Object.keys(services))('rejects a generator function as a handler (%s)', async (name) => {
    for (const handler of [function* () {}, async function* () {}])
      await expect(async () => starts[name]!(handler)).rejects.toThrow('generator');
  });

  it.each([
    ['jobs', 'queue q'],
    ['schedules', 'schedule s'],
    ['consumers', 'stream s'],
    ['tasks', 'tasks t'],
    ['RabbitMQ', 'queue q'],
  ])('fails its attempt if it returns a failed `Response` (%s)', async (name, owner) => {
    const { events } = await start(name, async () => new Response('', { status: 503 }));
    await advance(1000);
    expect(reports).toContainEqual(expect.stringMatching(`${owner} .*status 503`));
    if (name !== 'schedules') expect(events).toContain('a1'); // a schedule does not retry by default
  });
});
