/**
 * Coordination on PostgreSQL. Needs the package `postgres`, or a pool of your own.
 *
 * @module coordination/postgres
 */
export { connectPostgres } from './postgres/connect.js';
export type { PostgresOptions } from './postgres/connect.js';
export type { PostgresQuery, PostgresRow, PostgresValue } from './postgres/engine.js';
