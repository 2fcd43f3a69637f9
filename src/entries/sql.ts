/**
 * Transactions in PostgreSQL, MariaDB, MySQL and SQLite, through the driver of your choice. An ORM can share them.
 *
 * @module sql
 */
export { Database } from '../engines/sql/database.ts';
export type { DatabaseOptions, SqlConnection, SqlDialect, TransactionBounds } from '../engines/sql/database.ts';
export { mysqlDatabase, postgresDatabase, sqliteDatabase } from '../engines/sql/drivers.ts';
export type { DatabaseSettings, MysqlPool, PgPool, PostgresPool, SqliteHandle } from '../engines/sql/drivers.ts';
export { connectionOf } from '../engines/sql/orm-connection.ts';
export { affectedRows, type DriverQuery, type Query, type Row } from '../engines/sql/query.ts';
export { templateQuery } from '../engines/sql/statement.ts';
