// Drizzle with pg
import { sql, type SQL } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import type { PoolClient } from 'pg';
import { connectionOf, templateQuery, type Query } from 'quorate/sql';

export const drizzleIn = (query: Query) => drizzle(connectionOf<PoolClient>(query));

export const queryOf = (tx: { execute(statement: SQL): unknown }) =>
  templateQuery((parts, ...values) => tx.execute(sql(parts, ...values)));
