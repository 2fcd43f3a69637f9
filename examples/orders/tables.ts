/** The read models derived from the events, in one SQLite file shared by all processes. */
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { sqliteDatabase, type Database } from 'quorate/sql';
import type { DeliveryIn, StreamRecord } from 'quorate/stream';
import type { OrderEvent } from './order.ts';

type Handler = (record: StreamRecord<OrderEvent>, delivery: Pick<DeliveryIn, 'query'>) => Promise<void>;

export async function openTables(file: string, versions: readonly number[]): Promise<Database> {
  const database = sqliteDatabase(new DatabaseSync(file), { maxRetries: 100 });
  const enableWal = (): Promise<unknown> => database.connection((query) => query('PRAGMA journal_mode = WAL'));
  for (
    let left = 100;
    (await enableWal().catch((error: unknown) => (left-- > 0 ? null : Promise.reject(error)))) === null;
  )
    await sleep(50 * Math.random()); // another process has locked the file
  await database.connection((query) => query('PRAGMA synchronous = NORMAL'));
  await database.transaction(async (query) => {
    await query('CREATE TABLE IF NOT EXISTS invoices (cents integer)');
    await query('CREATE TABLE IF NOT EXISTS parcels (id text PRIMARY KEY)');
    for (const version of versions) {
      await query(`CREATE TABLE IF NOT EXISTS paid_${version} (id text)`);
      await query(TOTALS[version]!.table);
    }
  });
  return database;
}

/** Not idempotent: a redelivery would bill twice, so this needs exactly-once processing. */
export const bill: Handler = async ({ data }, { query }) => {
  if (data.type === 'paid') await query('INSERT INTO invoices VALUES (?)', [data.cents]);
};

/** Idempotent, so at-least-once delivery is enough. */
export const ship: Handler = async ({ key, data }, { query }) => {
  if (data.type === 'paid') await query('INSERT INTO parcels VALUES (?) ON CONFLICT DO NOTHING', [key]);
};

/** The versions of the projection: which orders are paid, and the total of each customer. The second also counts a customer's orders. */
export const TOTALS: Readonly<Record<number, { readonly table: string; readonly handler: Handler }>> = {
  1: {
    table: 'CREATE TABLE IF NOT EXISTS totals_1 (customer text PRIMARY KEY, cents integer)',
    async handler({ key, data }, { query }) {
      const add = 'INSERT INTO totals_1 VALUES (?, ?) ON CONFLICT DO UPDATE SET cents = cents + excluded.cents';
      if (data.type !== 'paid') return;
      await query('INSERT INTO paid_1 VALUES (?)', [key]);
      await query(add, [data.customer, data.cents]);
    },
  },
  2: {
    table: 'CREATE TABLE IF NOT EXISTS totals_2 (customer text PRIMARY KEY, cents integer, orders integer)',
    async handler({ key, data }, { query }) {
      const add = `INSERT INTO totals_2 VALUES (?, ?, 1)
        ON CONFLICT DO UPDATE SET cents = cents + excluded.cents, orders = orders + 1`;
      if (data.type !== 'paid') return;
      await query('INSERT INTO paid_2 VALUES (?)', [key]);
      await query(add, [data.customer, data.cents]);
    },
  },
};
