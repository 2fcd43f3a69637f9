/**
 * Coordination in the tables of PostgreSQL, MariaDB, MySQL or SQLite, by a pool of your own.
 *
 * @module coordination/sql
 */
export { sqlStore, type SqlStore, type SqlStoreOptions } from '../../services/coordination/sql/sql-store.js';
