/** `withFaults` must not wait for leases, timers and retries that have nothing to do with the fault. */
import { DatabaseSync } from 'node:sqlite';
import { exploreFaults, fake, openTestApp, type DatabaseTestApp } from 'quorate/app/testing';
import { RetryLaterError } from 'quorate/jobs';
import { BranchFence, HalfMessages, Outbox } from 'quorate/transaction';
import { describe, expect, it } from 'vitest';

const HOUR = 3_600_000;
const database = new DatabaseSync(':memory:');

type App = Pick<ReturnType<DatabaseTestApp['client']>, 'jobs' | 'database'>;
type Send = () => Promise<void>;

/** Runs a job of the queue `q` under faults, and expects that a job delayed by ten minutes has not run. */
async function expectShortWait(start: (app: App, send: Send) => unknown, seed = 1, options: object = {}) {
  const send = fake('send', async () => {});
  let hasReminded = false;
  await using world = await openTestApp({ database, seed, onError() {} }, async (app) => {
    app.jobs.queue('reminders').work(() => void (hasReminded = true));
    await start(app, send);
  });
  const { jobs } = world.client();
  await jobs.queue('reminders').add(1, { delayMs: HOUR / 6 });
  await world.withFaults(() => jobs.queue('q').add(1), options);
  expect(hasReminded).toBe(false);
}

const replay = (fault: string, start: (app: App, send: Send) => unknown) =>
  exploreFaults(() => expectShortWait(start), { replay: `${fault} at the handler of the queue q: before send #1` });

async function openHalfMessages({ database: own }: App) {
  const [outbox, fence] = [new Outbox(own), new BranchFence(own)];
  const half = new HalfMessages({ producer: 'p', outbox, fence, checkAfterMs: HOUR, log() {} });
  for (const part of [outbox, fence, half]) await part.createTable();
  return { half, outbox };
}

describe('`withFaults` does not wait', () => {
  it('for the check of half messages that are already released', () =>
    replay('crash', async (app, send) => {
      const { half } = await openHalfMessages(app);
      app.jobs.queue('q').work(() => half.send({ key: 'k', body: 1 }, () => {}).then(send));
    }));

  it('for a timeout that a handler sets for its second try', () =>
    replay('rejection', (app, send) => {
      const sendWithTimeout = () => (AbortSignal.timeout(HOUR), send());
      app.jobs.queue('q').work(() => sendWithTimeout().catch(sendWithTimeout));
    }));

  it('for a job that postpones itself after it has handled a rejection', () =>
    replay('rejection', (app, send) =>
      app.jobs.queue('q').work(async () => {
        await send().catch(send);
        throw new RetryLaterError({ delayMs: HOUR });
      }),
    ));

  it('in a replay, for the retries of a job that always fails', () =>
    replay('crash', (app, send) =>
      app.jobs.queue('q', { backoffMs: HOUR, maxBackoffMs: HOUR }).work(async () => {
        await send();
        throw new Error('always');
      }),
    ));

  it.each([
    ['a service that is down', () => Object.assign(new Error('down'), { code: 'ECONNREFUSED' })],
    ['a postponement', () => new RetryLaterError({ delayMs: HOUR })],
  ])('for the retries that %s causes, under random faults', async (_, createError) => {
    const start = (app: App) =>
      app.jobs.queue('q', { backoffMs: HOUR, maxBackoffMs: HOUR }).work(() => Promise.reject(createError()));
    for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) await expectShortWait(start, seed);
  });
});

it.each([
  'crash at a request: after COMMIT (call 2)',
  'lost response at a request: after COMMIT (call 2)',
  'rejection at a request: before COMMIT (call 3)',
])('a committed half message is sent after a %s', async (fault) => {
  async function scenario() {
    let isSent = false;
    await using world = await openTestApp({ database, members: 1 }, async (app) => {
      const { half, outbox } = await openHalfMessages(app);
      half.check({ log() {} });
      outbox.relay(() => void (isSent = true), { log() {} });
      return half;
    });
    await world.withFaults(() =>
      world.runOn('a', (_, half) => half.send({ key: 'k', body: 1 }, () => {})).catch(() => {}),
    );
    expect(isSent).toBe(true);
  }
  await exploreFaults(scenario, { replay: `${fault} #1` });
});

it('after a crash, `withFaults` waits for the retry of a job that timed out', async () => {
  let attempts = 0;
  await using world = await openTestApp({ database, onError() {} }, (app) =>
    app.jobs.queue('q', { backoffMs: HOUR, maxBackoffMs: HOUR }).work(({ attempt }) => {
      if ((attempts = attempt) === 1) throw new DOMException('too slow', 'TimeoutError');
    }),
  );
  await world.withFaults(() => world.crash('c').then(() => world.client().jobs.queue('q').add(1)));
  expect(attempts).toBeGreaterThan(1);
});

it('`withFaults` waits for a record that its handler postpones after a rejection', async () => {
  async function scenario() {
    let isSent = false;
    const send = fake('send', async () => void (isSent = true));
    const handle = () => send().catch(() => Promise.reject(new RetryLaterError({ delayMs: HOUR })));
    await using world = await openTestApp({ database, members: 1 }, (app) =>
      app.streams.stream('s', { partitions: 1 }).consume('g', handle),
    );
    await world.withFaults(() => world.client().streams.stream('s').append({ data: 1 }));
    expect(isSent).toBe(true);
  }
  await exploreFaults(scenario, { replay: 'rejection at the handler of the group g of the stream s: before send #1' });
});

it('no fault is injected in a recovery that lasts beyond two minutes after the workload', async () => {
  async function scenario() {
    const send = fake('send', async () => {});
    await using world = await openTestApp({ database, members: 2 }, (app) => app.jobs.queue('q').work(() => send()));
    await world
      .client()
      .jobs.queue('q')
      .add(1, { delayMs: HOUR / 6 });
    await world.runOn('a', (app) => app.store.openSession({ ttlMs: HOUR }));
    await world.withFaults(() => world.crash('a'));
  }
  await expect(exploreFaults(scenario)).rejects.toThrow('reached no fault point');
});

describe('a scenario that expects a delayed job not to have run', () => {
  const start = (app: App, send: Send) => app.jobs.queue('q').work(() => send(), { ttlMs: HOUR });

  it('makes `exploreFaults` name the wait as the cause', async () => {
    await expect(replay('crash', start)).rejects.toMatchObject({
      code: 'simulation-failed',
      message: expect.stringContaining('pass waitForRecovery: false'),
    });
  });

  it('passes `exploreFaults` with `waitForRecovery: false`, and the long recoveries count as untried', async () => {
    const { points, covered, untried } = await exploreFaults(() =>
      expectShortWait(start, 1, { waitForRecovery: false }),
    );
    expect(covered).toBe(points);
    expect(untried!.longRecoveries).toBeGreaterThan(0);
  });

  it('passes under random faults with `waitForRecovery: false`', async () => {
    for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) await expectShortWait(start, seed, { waitForRecovery: false });
  });
});
