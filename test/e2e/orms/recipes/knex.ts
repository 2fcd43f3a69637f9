// Knex with pg
import type { Knex } from 'knex';
import { connectionOf, templateQuery, type Query } from 'quorate/sql';

export const withKnex = <Result>(knex: Knex, query: Query, work: (tx: Knex.Transaction) => Promise<Result>) =>
  knex.transaction(work, { connection: connectionOf(query) });

export const queryOf = (tx: Knex.Transaction) => templateQuery((parts, ...values) => tx.raw(parts.join('?'), values));
