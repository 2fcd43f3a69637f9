/** Programs for a test app. Each inserts two orders with an ORM, and adds a job in the transaction of the first. */
import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { pgTable, text } from 'drizzle-orm/pg-core';
import { sqliteTable, text as sqliteText } from 'drizzle-orm/sqlite-core';
import { drizzle as drizzleProxy } from 'drizzle-orm/sqlite-proxy';
import {
  Kysely,
  PostgresDialect,
  PostgresDriver,
  SqliteAdapter,
  SqliteIntrospector,
  SqliteQueryCompiler,
} from 'kysely';
import type { App } from 'quorate/app';
import type { DatabaseTestHost } from 'quorate/app/testing';
import type { Database } from 'quorate/sql';
import { drizzleIn, queryOf as drizzleQuery } from './recipes/drizzle.ts';
import { kyselyIn, queryOf as kyselyQuery } from './recipes/kysely.ts';

type DatabaseApp = App & { readonly database: Database };
type Tables = { orders: { id: string } };

export const programs: Record<string, (app: DatabaseApp, host: DatabaseTestHost) => unknown> = {
  async 'Drizzle on PGlite'(app, { pool }) {
    const orders = pgTable('orders', { id: text() });
    await drizzle(pool).transaction(async (tx) => {
      const [order] = await tx.insert(orders).values({ id: 'a' }).returning();
      await app.jobs.queue('q').add(order, { query: drizzleQuery(tx) });
    });
    await app.database.transaction((query) => drizzleIn(query).insert(orders).values({ id: 'b' }));
  },
  async 'Kysely on PGlite'(app, { pool }) {
    await addOrder(app, new Kysely<Tables>({ dialect: new PostgresDialect({ pool }) }));
    await app.database.transaction((query) =>
      kyselyIn<Tables>(query).insertInto('orders').values({ id: 'b' }).execute(),
    );
  },
  async 'Drizzle on SQLite'(app, { pool }) {
    const orders = sqliteTable('orders', { id: sqliteText() });
    const client = await pool.connect(); // one for each concurrent transaction
    const db = drizzleProxy(async (statement, values, method) => {
      const { rows } = await client.query({ text: statement, values, rowMode: 'array' });
      return { rows: method === 'get' ? rows[0]! : rows };
    });
    await db.transaction(async (tx) => {
      const [order] = await tx.insert(orders).values({ id: 'a' }).returning();
      await app.jobs.queue('q').add(order, { query: (statement, values) => client.query(statement, values) });
    });
    await db.run(sql`INSERT INTO orders VALUES (${'b'})`);
  },
  async 'Kysely on SQLite'(app, { pool }) {
    const db = new Kysely<Tables>({
      dialect: {
        createDriver: () => new PostgresDriver({ pool }),
        createAdapter: () => new SqliteAdapter(),
        createQueryCompiler: () => new SqliteQueryCompiler(),
        createIntrospector: (kysely) => new SqliteIntrospector(kysely),
      },
    });
    await addOrder(app, db);
    await db.insertInto('orders').values({ id: 'b' }).execute();
  },
};

function addOrder(app: DatabaseApp, db: Kysely<Tables>) {
  return db.transaction().execute(async (tx) => {
    const order = await tx.insertInto('orders').values({ id: 'a' }).returningAll().executeTakeFirst();
    await app.jobs.queue('q').add(order, { query: kyselyQuery(tx) });
  });
}
