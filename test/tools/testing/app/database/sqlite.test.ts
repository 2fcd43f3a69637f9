import Sqlite from 'libsql';
import { exploreFaults, fake, openTestApp } from 'quorate/app/testing';
import { expect, it } from 'vitest';
import { faultCases, partCases, timeCases } from './database-cases.js';

const database = new Sqlite(':memory:');
database.exec(`CREATE TABLE orders (id integer PRIMARY KEY AUTOINCREMENT, item text UNIQUE, at text DEFAULT CURRENT_TIMESTAMP);
  INSERT INTO orders (item) VALUES ('it''s seeded')`);

for (const cases of [faultCases, timeCases, partCases]) cases(database);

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

it('passes a freeze inside a transaction, on a database that each scenario opens and closes', async () => {
  async function scenario() {
    const own = new Sqlite(':memory:');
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
