import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import type { Database } from '../../../io/sql/database.js';
import type { SqlTable } from '../../../io/sql/table.js';
import { prefixOf } from './limit-store.js';
import { SHARED_KEYS, SharedRateLimiter, type SharedRateLimiterOptions } from './shared-rate-limiter.js';
import { limitTable, SqlStore } from './sql-store.js';

/** Options of {@link SqlRateLimiter}. */
export interface SqlRateLimiterOptions extends SharedRateLimiterOptions {
  /** A database from `postgresDatabase`, `mysqlDatabase` or `sqliteDatabase`. */
  readonly database: Database;
  /** The name of the table. Any number of limiters may share it. @defaultValue `'quorate_rate_limits'` */
  readonly table?: string;
}

/**
 * A {@link SharedRateLimiter} that keeps its counts in PostgreSQL, MariaDB, MySQL or SQLite and uses the database's
 * clock. It uses one connection at a time. It creates its table if needed, and deletes the rows of keys whose full
 * limit is available again.
 */
export class SqlRateLimiter extends SharedRateLimiter {
  readonly #table: SqlTable;

  /** @throws InvalidOptionError */
  constructor(options: SqlRateLimiterOptions) {
    checkOptions('options', options, 'an object with database, limit and windowMs');
    checkOptionKeys('SqlRateLimiter', options, `${SHARED_KEYS} database table`);
    const table = limitTable(options.database, options.table ?? 'quorate_rate_limits');
    super(options, (rule) => new SqlStore(table, prefixOf(rule, options.name), options));
    this.#table = table;
  }

  /** The statements that create the table, for your own migrations. */
  get schema(): readonly string[] {
    return [...this.#table.schema];
  }

  /** Creates the table if it does not exist. */
  createTable(): Promise<void> {
    return this.#table.create();
  }
}
