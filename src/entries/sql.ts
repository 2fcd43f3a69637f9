/**
 * Transactions in PostgreSQL, MariaDB, MySQL and SQLite, through the driver of your choice. An ORM can share them.
 *
 * @module sql
 */
export { Database } from '../io/sql/database.js';
export type { DatabaseOptions, SqlConnection, SqlDialect, TransactionBounds } from '../io/sql/database.js';
export { mysqlDatabase, postgresDatabase, sqliteDatabase } from '../io/sql/drivers.js';
export type { DatabaseSettings, MysqlPool, PgPool, PostgresPool, SqliteHandle } from '../io/sql/drivers.js';
export { connectionOf } from '../io/sql/orm-connection.js';
export { affectedRows, type DriverQuery, type Query, type Row } from '../io/sql/query.js';
export { templateQuery } from '../io/sql/statement.js';
