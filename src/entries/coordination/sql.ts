/**
 * Coordination in the tables of PostgreSQL, MariaDB, MySQL or SQLite, through your own connection pool.
 *
 * @module coordination/sql
 */
export { sqlStore, type SqlStore, type SqlStoreOptions } from '../../services/coordination/sql/sql-store.ts';
