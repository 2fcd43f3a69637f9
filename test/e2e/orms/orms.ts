import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '@prisma/client';
import { eq, sql } from 'drizzle-orm';
import * as mysqlCore from 'drizzle-orm/mysql-core';
import { drizzle as drizzleOfMysql } from 'drizzle-orm/mysql2';
import { drizzle as drizzleOfPg } from 'drizzle-orm/node-postgres';
import * as pgCore from 'drizzle-orm/pg-core';
import knex, { type Knex } from 'knex';
import { CamelCasePlugin, Kysely, MysqlDialect, ParseJSONResultsPlugin, PostgresDialect, type MysqlPool } from 'kysely';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import type { DriverQuery, Query } from 'quorate/sql';
import * as drizzle from './recipes/drizzle.ts';
import * as knexRecipe from './recipes/knex.ts';
import * as kysely from './recipes/kysely.ts';
import * as mysql from './recipes/mysql.ts';
import * as prisma from './recipes/prisma.ts';

/** Adds money to an account, and resolves with the number of changed rows. */
export type Pay = (id: number, amount: number) => Promise<number>;

/** A common interface to the ORMs, implemented with their recipes. */
export interface Orm {
  /** Joins a transaction of a `Database`. */
  payIn(query: Query): Pay;
  /** Like `payIn`, but opens a nested ORM transaction. */
  nested(query: Query, work: (pay: Pay) => Promise<unknown>): Promise<unknown>;
  /** Runs a transaction that the ORM itself starts. */
  transaction(work: (query: DriverQuery, pay: Pay) => Promise<unknown>): Promise<unknown>;
  close(): Promise<unknown>;
}

interface Tables {
  accounts: { id: number; money: number };
}

const payByKysely =
  (db: Kysely<Tables>): Pay =>
  async (id, amount) => {
    const update = db.updateTable('accounts').set((row) => ({ money: row('money', '+', amount) }));
    return Number((await update.where('id', '=', id).executeTakeFirstOrThrow()).numUpdatedRows);
  };

function kyselyOrm(db: Kysely<Tables>, join: (query: Query) => Kysely<Tables>): Orm {
  return {
    payIn: (query) => payByKysely(join(query)),
    nested: (query, work) =>
      join(query)
        .transaction()
        .execute((tx) => work(payByKysely(tx))),
    transaction: (work) =>
      db
        .withPlugin(new ParseJSONResultsPlugin())
        .withPlugin(new CamelCasePlugin())
        .transaction()
        .execute((tx) => work(kysely.queryOf(tx), payByKysely(tx))),
    close: () => db.destroy(),
  };
}

function knexOrm(db: Knex, join: typeof knexRecipe.withKnex): Orm {
  const payBy =
    (tx: Knex): Pay =>
    async (id, amount) =>
      await tx('accounts').where({ id }).increment('money', amount);
  return {
    payIn: (query) => (id, amount) => join(db, query, (tx) => payBy(tx)(id, amount)),
    nested: (query, work) => join(db, query, (tx) => work(payBy(tx))),
    transaction: (work) => db.transaction((tx) => work(knexRecipe.queryOf(tx), payBy(tx))),
    close: () => db.destroy(),
  };
}

function drizzleWithPg(url: string): Orm {
  const db = drizzleOfPg(new pg.Pool({ connectionString: url }));
  const accounts = pgCore.pgTable('accounts', { id: pgCore.integer(), money: pgCore.integer() });
  const payBy =
    (tx: Pick<typeof db, 'update'>): Pay =>
    async (id, amount) => {
      const update = tx.update(accounts).set({ money: sql`money + ${amount}` });
      return (await update.where(eq(accounts.id, id))).rowCount!;
    };
  return {
    payIn: (query) => payBy(drizzle.drizzleIn(query)),
    nested: (query, work) => drizzle.drizzleIn(query).transaction((tx) => work(payBy(tx))),
    transaction: (work) => db.transaction((tx) => work(drizzle.queryOf(tx), payBy(tx))),
    close: () => db.$client.end(),
  };
}

function drizzleWithMysql(url: string): Orm {
  const db = drizzleOfMysql(createPool(url));
  const accounts = mysqlCore.mysqlTable('accounts', { id: mysqlCore.int(), money: mysqlCore.int() });
  const payBy =
    (tx: Pick<typeof db, 'update'>): Pay =>
    async (id, amount) => {
      const update = tx.update(accounts).set({ money: sql`money + ${amount}` });
      return (await update.where(eq(accounts.id, id)))[0].affectedRows;
    };
  return {
    payIn: (query) => payBy(mysql.drizzleIn(query)),
    nested: (query, work) => mysql.drizzleIn(query).transaction((tx) => work(payBy(tx))),
    transaction: (work) => db.transaction((tx) => work(drizzle.queryOf(tx), payBy(tx))),
    close: () => db.$client.end(),
  };
}

function prismaWithPg(url: string): Orm {
  const db = new PrismaClient({ adapter: new PrismaPg(url) });
  const payBy =
    (tx: Pick<typeof db, 'account'>): Pay =>
    async (id, increment) =>
      (await tx.account.updateMany({ where: { id }, data: { money: { increment } } })).count;
  return {
    payIn: (query) => payBy(prisma.prismaIn(query)),
    nested: (query, work) => prisma.prismaIn(query).$transaction((tx) => work(payBy(tx)), LONG_TIMEOUTS),
    transaction: (work) => db.$transaction((tx) => work(prisma.queryOf(tx), payBy(tx)), LONG_TIMEOUTS),
    close: () => db.$disconnect(),
  };
}

/** Prisma's default timeouts of a few seconds are too short for a busy machine. */
const LONG_TIMEOUTS = { maxWait: 60_000, timeout: 60_000 };

/** ORM factories, by SQL dialect and ORM name. */
export const orms: Readonly<Record<string, Readonly<Record<string, (url: string) => Orm>>>> = {
  postgres: {
    Drizzle: drizzleWithPg,
    Kysely(url) {
      const dialect = new PostgresDialect({ pool: new pg.Pool({ connectionString: url }) });
      return kyselyOrm(new Kysely({ dialect }), kysely.kyselyIn);
    },
    Knex: (url) => knexOrm(knex({ client: 'pg', connection: url }), knexRecipe.withKnex),
    Prisma: prismaWithPg,
  },
  mysql: {
    Drizzle: drizzleWithMysql,
    Kysely(url) {
      const dialect = new MysqlDialect({ pool: createPool(url).pool as unknown as MysqlPool });
      return kyselyOrm(new Kysely({ dialect }), mysql.kyselyIn);
    },
    Knex: (url) => knexOrm(knex({ client: 'mysql2', connection: url }), mysql.withKnex),
  },
};
