// Kysely with pg
import { Kysely, PostgresDialect, sql, type Transaction } from 'kysely';
import type { PoolClient } from 'pg';
import { connectionOf, templateQuery, type Query } from 'quorate/sql';

export function kyselyIn<Tables>(query: Query) {
  const pool = { connect: async () => connectionOf<PoolClient>(query), end: async () => {} };
  return new Kysely<Tables>({ dialect: new PostgresDialect({ pool }) });
}

export const queryOf = <Tables>(tx: Transaction<Tables>) =>
  templateQuery((parts, ...values) => sql(parts, ...values).execute(tx.withoutPlugins()));
