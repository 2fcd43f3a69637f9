import { DatabaseSync } from 'node:sqlite';
import { exploreFaults, fake, openTestApp } from 'quorate/app/testing';
import { expect, it } from 'vitest';
import { faultCases, partCases, timeCases } from './database-cases.ts';
import { sessionCases } from './session-cases.ts';
import { sqlFaultCases } from './sql-fault-cases.ts';

const database = new DatabaseSync(':memory:');
database.exec(`CREATE TABLE orders (id integer PRIMARY KEY AUTOINCREMENT, item text UNIQUE, at text DEFAULT CURRENT_TIMESTAMP);
  INSERT INTO orders (item) VALUES ('it''s seeded')`);

for (const cases of [faultCases, timeCases, partCases, sessionCases, sqlFaultCases]) cases(database);

const count = () => database.prepare('SELECT id FROM orders').all().length;

it('removes the rows that a scenario seeds, and lets it read them after closing', async () => {
  async function scenario() {
    const world = await openTestApp({ database, members: 1 }, ({ jobs }) => void jobs.queue('q').work(() => {}));
    database.exec("INSERT INTO orders (item) VALUES ('tea')");
    await world.withFaults(() => world.client().jobs.queue('q').add(1));
    await world.close();
    expect(count()).toBe(2);
  }
  await exploreFaults(scenario, { maxRuns: 1 });
  expect(count()).toBe(1);
});

it('`exploreFaults` survives a freeze inside a transaction when each scenario opens its own database', async () => {
  async function scenario() {
    const own = new DatabaseSync(':memory:');
    const calls: unknown[] = [];
    const bank = fake('bank', (input: unknown) => Promise.resolve(calls.push(input)));
    const world = await openTestApp({ database: own }, (app) => {
      app.jobs.queue('q').work(({ input }) => app.database.transaction(() => bank(input)));
    });
    const queue = world.client().jobs.queue('q');
    await world.withFaults(() => Promise.all([1, 2, 3].map((input) => queue.add(input))));
    own.close();
    expect(calls.sort()).toEqual([1, 2, 3]);
  }
  await exploreFaults(scenario, { replay: 'freeze at the handler of the queue q: after bank #1' });
});

it('takes the database over from a test app that was left open', async () => {
  await using first = await openTestApp({ database });
  const client = await first.client().pool.connect();
  await client.query("INSERT INTO orders (item) VALUES ('tea')");
  await client.query('BEGIN');
  await using second = await openTestApp({ database });
  expect((await second.client().pool.query('SELECT id FROM orders')).rowCount).toBe(1);
});

it('rejects a URL as the database', async () => {
  await expect(openTestApp({ database: 'sqlite:x' as never })).rejects.toMatchObject({ code: 'invalid-option' });
});

it('keeps the rows that each run seeds before it opens the app', async () => {
  const own = new DatabaseSync(':memory:');
  own.exec('CREATE TABLE users (id integer PRIMARY KEY AUTOINCREMENT)');
  async function scenario() {
    own.exec('DELETE FROM users; INSERT INTO users DEFAULT VALUES');
    const seeded = own.prepare('SELECT id FROM users').all();
    await using world = await openTestApp({ database: own, members: 1 });
    await world.withFaults(() => world.runOn('a', () => {}).catch(String));
    expect(own.prepare('SELECT id FROM users').all()).toEqual(seeded);
  }
  await exploreFaults(scenario, { maxRuns: 1 });
});

it.each(['', 'WHEN 0 OR 1'])(
  'filling in a time default fires no update trigger (trigger condition: "%s")',
  async (condition) => {
    const own = new DatabaseSync(':memory:');
    own.exec(`CREATE TABLE ledger (at text DEFAULT CURRENT_DATE);
    CREATE TRIGGER frozen BEFORE UPDATE ON ledger ${condition} BEGIN SELECT RAISE(ABORT, 'frozen'); END`);
    await using world = await openTestApp({ database: own, members: 1 });
    const { pool } = world.client();
    await pool.query('INSERT INTO ledger DEFAULT VALUES');
    expect((await pool.query('SELECT at FROM ledger')).rows).toEqual([{ at: '2025-01-01' }]);
    await expect(pool.query('UPDATE ledger SET at = 1')).rejects.toThrow('frozen');
    await world.close();
    expect(() => own.exec('INSERT INTO ledger VALUES (1); UPDATE ledger SET at = 2')).toThrow('frozen');
  },
);

const openPool = () => openTestApp({ database, members: 1 }, (_, { pool }) => pool);

it('a pool refuses BEGIN', async () => {
  await using world = await openPool();
  await expect(world.client().pool.query('BEGIN')).rejects.toMatchObject({ code: 'invalid-option' });
});

it('a pool rolls back the transaction of a released client', async () => {
  await using world = await openPool();
  const { rowCount } = await world.runOn('a', async (_, pool) => {
    const client = await pool.connect();
    for (const text of ['BEGIN', 'DELETE FROM orders']) await client.query(text);
    client.release(true);
    return pool.query('SELECT id FROM orders');
  });
  expect(rowCount).toBe(1);
});

it('a pool times out while its process is isolated', async () => {
  await using world = await openTestApp({ database, members: 1, onError() {} }, (_, { pool }) => pool);
  world.isolate('a');
  await expect(world.runOn('a', (_, pool) => pool.query('SELECT 1'))).rejects.toMatchObject({ code: 'ETIMEDOUT' });
  world.heal();
});

it('a pool enforces foreign keys', async () => {
  await using world = await openPool();
  expect((await world.client().pool.query('PRAGMA foreign_keys')).rows).toEqual([{ foreign_keys: 1 }]);
});

it('a pool has a fault point after a read', async () => {
  async function scenario() {
    await using world = await openPool();
    await world.withFaults(() => world.runOn('a', (_, pool) => pool.query('SELECT id FROM orders')));
  }
  const replay = 'freeze at a request: after SELECT orders #1';
  expect(await exploreFaults(scenario, { replay })).toMatchObject({ runs: 1 });
});

it("a pool's client continues after a failed statement", async () => {
  await using world = await openPool();
  const client = await world.client().pool.connect();
  await expect(client.query('SELECT missing')).rejects.toThrow();
  expect((await client.query('SELECT 1')).rowCount).toBe(1);
});
