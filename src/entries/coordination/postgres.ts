/**
 * Coordination on PostgreSQL. Needs the package `postgres`, or your own connection pool.
 *
 * @module coordination/postgres
 */
export { connectPostgres, type PostgresOptions } from '../../services/coordination/postgres/connect.ts';
export type { PostgresQuery, PostgresRow, PostgresValue } from '../../services/coordination/postgres/statements.ts';
