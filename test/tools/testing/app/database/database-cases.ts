// eslint-disable-next-line no-restricted-imports -- a test app's timers are virtual
import { setTimeout as sleep } from 'node:timers/promises';
import {
  exploreFaults,
  fake,
  openTestApp,
  type DatabaseTestApp,
  type DatabaseTestAppOptions,
} from 'quorate/app/testing';
import { Mutex } from 'quorate/coordination';
import { BranchFence, inDatabase, Outbox, saga } from 'quorate/transaction';
import { expect, it } from 'vitest';

type Handle = DatabaseTestAppOptions['database'];
const DAY_MS = 86_400_000;
const insert = (item: string) => `INSERT INTO orders (item) VALUES ('${item}') ON CONFLICT DO NOTHING RETURNING id`;
const itemsIn = async (world: DatabaseTestApp) =>
  (await world.client().pool.query('SELECT item FROM orders WHERE id > 1 ORDER BY id')).rows.map(({ item }) => item);

/** Each group needs a table `orders (id, item, at)` with one row. */
export function faultCases(database: Handle): void {
  async function order(isAtomic: boolean, seed = 1) {
    const mails = new Set<unknown>();
    await using world = await openTestApp({ database, seed, onError() {} }, (app) => {
      const queue = app.jobs.queue('mails');
      queue.work(({ input }) => void mails.add(input));
      app.jobs.queue('orders').work(async () => {
        const isNew = await app.database.transaction(async (query) => {
          const { length } = await query(insert('tea'));
          if (length > 0 && isAtomic) await queue.add('tea', { query });
          return length > 0;
        });
        if (isNew && !isAtomic) await queue.add('tea');
      });
    });
    await world.withFaults(() => world.client().jobs.queue('orders').add(1));
    expect([await itemsIn(world), [...mails]]).toEqual([['tea'], ['tea']]);
    return world.trace;
  }

  it('`exploreFaults` finds and replays the loss of a job that is added after the commit', async () => {
    const failure = await exploreFaults(() => order(false)).then(String, String);
    const replay = 'crash at the handler of the queue orders: after COMMIT #1';
    expect(failure).toContain(replay);
    expect(await exploreFaults(() => order(false), { replay }).catch(String)).toBe(failure);
  });

  it('`exploreFaults` finds no failure if the job is added inside the transaction', async () => {
    const { list = [] } = await exploreFaults(() => order(true), { maxRuns: 4 });
    const calls = list.flatMap(({ point }) => /(?:before|after) .*/.exec(point) ?? []);
    expect(calls).toEqual(['before BEGIN', 'before INSERT orders', 'before COMMIT', 'after COMMIT']);
  });

  it('injects the same random faults for the same seed', async () => {
    expect(await order(true, 3)).toBe(await order(true, 3));
  });

  it('rejects a transaction that awaits a query on another connection', async () => {
    await using world = await openTestApp({ database });
    const call = world.runOn('a', (app) => app.database.transaction(() => app.jobs.queue('q').add(1)));
    await expect(call).rejects.toMatchObject({ code: 'not-supported' });
  });

  it('rolls back the transaction of a crashed process', async () => {
    await using world = await openTestApp({ database, members: 1 }, (app) => {
      void app.database.transaction((query) => query(insert('tea')).then(() => sleep(5000)));
    });
    await world.stop('a');
    await world.restart('a');
    await world.runOn(
      'a',
      (app) => void app.database.transaction((query) => query(insert('lost')).then(() => sleep(5000))),
    );
    await world.advance(100);
    await world.crash('a');
    expect(await itemsIn(world)).toEqual(['tea']);
  });
}

export function timeCases(database: Handle): void {
  it('keeps leases while a transaction is slow and its process is frozen', async () => {
    const events: unknown[] = [];
    const slow = fake('slow', () => sleep(40_000));
    await using world = await openTestApp({ database, onError: (error) => events.push(error) }, (app) => {
      app.streams.stream('s').consume('c', () => {});
      app.jobs.queue('q').work(() => sleep(70_000, events.push('ran')));
    });
    await world.client().jobs.queue('q').add(1);
    await world.advance(1000);
    const call = world.runOn('a', (app) => app.database.transaction(slow));
    await world.advance(30_000);
    await Promise.all([call, world.freeze('a', 25_000), world.advance(60_000)]);
    expect(events).toEqual(['ran']);
  });

  it('runs delayed jobs, sleeping sagas and schedules on time during a day', async () => {
    const events: unknown[] = [];
    const note = (name: string) => void events.push(`${name} ${new Date().toISOString().slice(11, 16)}`);
    const nap = saga('nap', async (step) => {
      await step.sleep('nap', DAY_MS / 4);
      await step('wake', () => note('saga'));
    });
    const options = { database, members: 1, onError: (error: unknown) => events.push(error) };
    await using world = await openTestApp(options, (app) => {
      app.sagas.work([nap]);
      app.streams.stream('s').consume('c', () => {});
      app.jobs.queue<string>('q').work(({ input }) => note(input));
    });
    const queue = world.client().jobs.queue('q');
    await queue.add('job', { delayMs: DAY_MS / 2 });
    await queue.schedule('daily', { cron: '0 18 * * *', input: 'cron' });
    await world.runOn('a', (app) => app.sagas.start(nap, 'one'));
    await world.advance(DAY_MS);
    expect(events).toEqual(['saga 06:00', 'job 12:00', 'cron 18:00']);
  });

  it.each([1, 2])('starts with the same rows and sequences, and stores the simulated time (run %i)', async () => {
    await using world = await openTestApp({ database });
    const { pool } = world.client();
    await world.advance(DAY_MS * 40);
    await pool.query('CREATE TABLE extra (id integer)');
    await pool.query(insert('tea'));
    const text = 'SELECT id, substr(CAST(at AS text), 1, 7) AS month FROM orders WHERE at <= CURRENT_TIMESTAMP';
    expect((await pool.query(text)).rows).toEqual([{ id: 2, month: '2025-02' }]);
  });
}

export function partCases(database: Handle): void {
  it.each([1, 2])('runs a saga step, an outbox and an exactly-once consumer under faults (seed %i)', async (seed) => {
    await using world = await openTestApp({ database, seed, members: 2, log() {} }, async (app) => {
      const [outbox, fence, stream] = [
        new Outbox(app.database),
        new BranchFence(app.database),
        app.streams.stream('s'),
      ];
      await outbox.createTable();
      await fence.createTable();
      const buy = saga('buy', async (step) => {
        await step('buy', inDatabase(fence, { run: (query) => outbox.add(query, { key: 'k', body: 1 }), cancel() {} }));
      });
      app.sagas.work([buy]);
      app.jobs.queue('q').work(async () => {
        await app.rateLimiter('r', { limit: 9, windowMs: 1000 }).consume('k');
        await using _grant = await new Mutex(app.store, 'm').lock();
        await app.sagas.start(buy, 'one');
      });
      outbox.relay(async ({ id }) => void (await stream.append({ id, data: 1 })), { log() {} });
      stream.consume('c', (_, { query }) => query(insert(String(Math.random()))), { database: app.database });
    });
    await world.withFaults(() => world.client().jobs.queue('q').add(1));
    expect(await itemsIn(world)).toHaveLength(1);
  });

  it("delays an isolated process's statements until `heal`, and rejects `leader()`", async () => {
    await using world = await openTestApp({ database }, (_, { pool }) => pool);
    world.isolate('a');
    const call = world.runOn('a', (_, pool) => pool.query(insert('tea')));
    await world.advance(1000);
    expect(await itemsIn(world)).toEqual([]);
    world.heal();
    expect(await call).toMatchObject({ rowCount: 1 });
    await expect(world.leader()).rejects.toMatchObject({ code: 'not-supported' });
  });
}
