// Drizzle, Kysely and Knex with mysql2
import { drizzle } from 'drizzle-orm/mysql2';
import type { Knex } from 'knex';
import { Kysely, MysqlDialect, type MysqlPool, type MysqlPoolConnection } from 'kysely';
import type { PoolConnection } from 'mysql2/promise';
import { connectionOf, type Query } from 'quorate/sql';

export const drizzleIn = (query: Query) => drizzle(connectionOf<PoolConnection>(query));

// Kysely and Knex use the inner connection, which takes callbacks.
const innerOf = (query: Query) => connectionOf<{ connection: MysqlPoolConnection }>(query).connection;

export function kyselyIn<Tables>(query: Query) {
  const pool: MysqlPool = { getConnection: (give) => give(null, innerOf(query)), end: (done) => done(null) };
  return new Kysely<Tables>({ dialect: new MysqlDialect({ pool }) });
}

export const withKnex = <Result>(knex: Knex, query: Query, work: (tx: Knex.Transaction) => Promise<Result>) =>
  knex.transaction(work, { connection: innerOf(query) });
