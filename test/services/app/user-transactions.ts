import { expect } from 'vitest';
import type { App } from '../../../src/entries/app.ts';
import type { Query } from '../../../src/entries/sql.ts';
import { BranchFence, inDatabase, saga } from '../../../src/entries/transaction.ts';

/** Asserts that a job, a consumer and a saga step each commit atomically with a user's row, through `app.database`. */
export async function expectJoinsUserTransactions(app: App): Promise<void> {
  const database = app.database!;
  const placeholder = database.dialect === 'postgres' ? '$1' : '?';
  const insert = async (query: Query, id: string) =>
    void (await query(`INSERT INTO orders VALUES (${placeholder})`, [id]));
  await database.connection((query) => query('CREATE TABLE orders (id integer PRIMARY KEY)'));

  const mails = app.jobs.queue('confirmations');
  const order = () => database.transaction((query) => mails.add(1, { query }).then(() => insert(query, '1')));
  await order();
  await expect(order()).rejects.toThrow();
  expect(await mails.counts()).toMatchObject({ waiting: 1 });

  const imports = app.streams.stream<string>('imports');
  await imports.append({ data: '2' });
  imports.consume('orders', ({ data }, { query }) => insert(query, data), { database });
  await imports.group('orders').untilCaughtUp();

  const fence = new BranchFence(database);
  await fence.createTable();
  const buy = saga('buy', (step) => step('insert', inDatabase(fence, { run: (query) => insert(query, '3') })));
  app.sagas.work([buy]);
  await app.sagas.run(buy, 'buy-1');
  expect(await database.connection((query) => query('SELECT id FROM orders'))).toHaveLength(3);
}
