/**
 * Transactions in PostgreSQL, MariaDB, MySQL and SQLite, through the driver of your choice. An ORM can share them.
 *
 * @module sql
 */
export { Database } from '../io/sql/database.ts';
export type { DatabaseOptions, SqlConnection, SqlDialect, TransactionBounds } from '../io/sql/database.ts';
export { mysqlDatabase, postgresDatabase, sqliteDatabase } from '../io/sql/drivers.ts';
export type { DatabaseSettings, MysqlPool, PgPool, PostgresPool, SqliteHandle } from '../io/sql/drivers.ts';
export { connectionOf } from '../io/sql/orm-connection.ts';
export { affectedRows, type DriverQuery, type Query, type Row } from '../io/sql/query.ts';
export { templateQuery } from '../io/sql/statement.ts';
