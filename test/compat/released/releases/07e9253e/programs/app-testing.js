// `exploreFaults` injects faults into the calls of a `fake`, and into the SQL of a test app with a `database`.
import assert from 'node:assert/strict';
import Sqlite from 'libsql';
import { exploreFaults, fake, openTestApp } from 'quorate/app/testing';

const database = new Sqlite(':memory:');
database.exec('CREATE TABLE orders (id text PRIMARY KEY)');

const explore = (isAtomic) =>
  exploreFaults(async () => {
    const charged = new Set();
    const bank = fake('bank', { charge: async (order) => void charged.add(order) });
    const world = await openTestApp({ database }, (app) => {
      const charges = app.jobs.queue('charges');
      charges.work(({ input }) => bank.charge(input));
      return async (id) => {
        const isNew = await app.database.transaction(async (query) => {
          const rows = await query('INSERT INTO orders VALUES (?) ON CONFLICT DO NOTHING RETURNING id', [id]);
          if (rows.length > 0 && isAtomic) await charges.add(id, { query });
          return rows.length > 0;
        });
        if (isNew && !isAtomic) await charges.add(id);
      };
    });
    try {
      const order = (process) => world.runOn(process, (_, placeOrder) => placeOrder('order-1'));
      await world.withFaults(() => order('a').catch(() => order('b')));
      assert.ok(charged.has('order-1'), 'never charged');
    } finally {
      await world.close();
    }
  });

const { points, covered, list } = await explore(true);
assert.equal(covered, points);
assert.match(JSON.stringify(list), /bank\.charge/);
await assert.rejects(explore(false), /never charged/);
