import { checkOptionKeys } from '../../../core/options.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { SqlTable } from '../../../engines/sql/table.ts';
import { prefixOf } from './limit-store.ts';
import { SHARED_KEYS, SharedRateLimiter, type SharedRateLimiterOptions } from './shared-rate-limiter.ts';
import { limitTable, SqlStore } from './sql-store.ts';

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
 *
 * - Calls also delete expired rows, up to 1,000 at a time. Any string can be a key. Long keys are stored as their
 *   SHA-256 hash.
 * - A limiter sends one request at a time, and queues up to 10,000 calls; calls with the same key and cost count as
 *   one. Further calls throw an `OverloadedError`.
 * - With `pg`, `postgres` and `mysql2`, a request that hangs, for example on a lock, is terminated on the server. With
 *   other drivers, each such request doubles `retryMs`, so that they do not exhaust your pool.
 * - On PostgreSQL a request is one statement, and as durable as your other commits. The statement is prepared where the
 *   pool allows it.
 * - On MariaDB, MySQL and SQLite a request is a short transaction. PostgreSQL also uses transactions after a conflict,
 *   which happens if `default_transaction_isolation` is stricter than `read committed`.
 * - Under load, calls from the same event loop turn are batched into one request.
 * - Each server caches a rejection for up to a second, so other servers may notice a `refund` or `reset` that much
 *   later.
 */
export class SqlRateLimiter extends SharedRateLimiter {
  readonly #table: SqlTable;

  /** @throws InvalidOptionError */
  constructor(options: SqlRateLimiterOptions) {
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
