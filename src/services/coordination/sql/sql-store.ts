import type { Clock } from '../../../core/clock.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { Connections } from '../../../engines/sql/table-access.ts';
import { checkTable } from '../../../engines/sql/table.ts';
import type { StoreOptions } from '../background.ts';
import { EngineStore, STORE_KEYS } from '../create-store.ts';
import { createUnlessOtherStore, type StoreTarget } from '../other-store.ts';
import type { CoordinationStore } from '../store.ts';
import { SqlStoreEngine } from './engine.ts';

/** Options of {@link sqlStore}. */
export interface SqlStoreOptions extends StoreOptions {
  /**
   * The database, as returned by `postgresDatabase`, `mysqlDatabase` or `sqliteDatabase`. Its pool stays open when the
   * store is closed. Unless it is a pool of `pg` or `mysql2`, leave a connection free for the renewals of sessions.
   */
  readonly database: Database;
  /**
   * The prefix of the table names: up to 47 letters, digits and `_`, optionally preceded by a schema and a dot.
   *
   * @defaultValue `'quorate_store'`
   */
  readonly prefix?: string;
  /** How often to poll for changes by other processes while something is watched, in milliseconds. @defaultValue 250 */
  readonly pollMs?: number;
  /** How long a call may take, in milliseconds. @defaultValue 5000 */
  readonly callTimeoutMs?: number;
  /** The clock for sessions, backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** A store in the tables of a database. Made by {@link sqlStore}. */
export interface SqlStore extends CoordinationStore {
  /** The statements that create the tables, for your own migrations. */
  readonly schema: readonly string[];
  /** Creates the tables if they are missing. The first call that needs the tables also creates them. */
  createTables(): Promise<void>;
}

/**
 * Creates a store in PostgreSQL 13, MariaDB 10.6, MySQL 8, SQLite 3.35 or a newer version. Writes of all clients run
 * one at a time, and the database's clock decides when sessions expire. Creating the store sends no request.
 *
 * Up to 200 waiting writes of a process share one transaction on one connection. Each has its own conditions and
 * revision.
 *
 * @throws InvalidOptionError
 */
export function sqlStore(options: SqlStoreOptions): SqlStore {
  const keys = `database prefix pollMs callTimeoutMs clock ${STORE_KEYS}`;
  checkOptionKeys('sqlStore', options, keys);
  const { database, prefix = 'quorate_store' } = options;
  const target: StoreTarget = {
    opener: 'sqlStore',
    table: `${checkTable('prefix', prefix)}_head`,
    isNamed: options.prefix !== undefined,
    query: (text) => database.connection((query) => query(text)),
    warner: new Reporter(options),
  };
  const connections = { database, listen: undefined, log: options.log };
  if (database.dialect !== 'postgres') return sqlStoreOn(connections, { ...options, prefix });
  return sqlStoreOn(connections, { ...options, prefix }, (create, qualifier) =>
    createUnlessOtherStore({ ...target, table: qualifier + target.table }, create),
  );
}

/** Like {@link sqlStore}, on connections shared with other engines. */
export function sqlStoreOn(
  connections: Connections,
  options: Omit<SqlStoreOptions, 'database'> & { readonly prefix: string },
  aroundCreation?: (create: () => Promise<void>, qualifier: string) => Promise<void>,
): SqlStore {
  const { prefix, pollMs, callTimeoutMs } = options;
  const engine = new SqlStoreEngine(connections, {
    prefix,
    clock: options.clock ?? systemClock,
    report: new Reporter(options).failures('the store has lost data'),
    ...(aroundCreation && { aroundCreation }),
    ...(pollMs !== undefined && { pollMs: checkNumber('pollMs', pollMs, { min: 1 }) }),
    ...(callTimeoutMs !== undefined && { callTimeoutMs: checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 }) }),
  });
  return Object.assign(new EngineStore(engine, options), {
    schema: [...engine.access.schema],
    createTables: () => engine.access.createTables(),
  });
}
