/**
 * Streams in PostgreSQL, MariaDB, MySQL or SQLite, where an append can be part of your own transaction.
 *
 * @module stream/sql
 */
export { sqlStreams, type SqlStreams, type SqlStreamsOptions } from '../../services/stream/sql/sql-streams.ts';
export { connectPostgresStreams, type PostgresStreamsOptions } from '../../services/stream/sql/connect.ts';
