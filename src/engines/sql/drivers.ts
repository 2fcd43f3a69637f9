/** Adapts the pools and handles of the supported SQL drivers to a `Database`. */
import { checkOptionKeys, pickOptions } from '../../core/options.ts';
import { Database, SHARED_OPTION_KEYS, type DatabaseOptions, type SqlDialect } from './database.ts';
import { checkMysqlConnection, checkPostgresVersion } from './driver-checks.ts';
import {
  closeConnectionOf,
  connectOnce,
  copyMysqlPool,
  copyPgPool,
  registerPool,
  sessionIdOf,
  sharedPool,
} from './pools.ts';
import type { Connect, DriverPool } from './pools.ts';
import { Preparer, queryPg, type Unsafe } from './prepared.ts';
import { sqliteQuery, type SqliteHandle } from './sqlite-query.ts';
import { queueTurns, type HandleSource } from './sqlite-turns.ts';

/** Options that all databases share. */
export type DatabaseSettings = Omit<DatabaseOptions, 'dialect' | 'connect'>;

/** Reports connections that are lost while idle. */
interface ErrorEmitter {
  /** The same as on an `EventEmitter`. */
  on?(event: 'error', listener: () => void): unknown;
  /** The same as on an `EventEmitter`. */
  off?(event: 'error', listener: () => void): unknown;
}

/** A pool from `pg`. */
export interface PgPool extends ErrorEmitter {
  /** Acquires a client from the pool. */
  connect(): Promise<
    ErrorEmitter & {
      /** Runs a statement. */
      query(text: string, values: unknown[]): Promise<unknown>;
      /** Returns the client to the pool; with `true` its connection is closed. */
      release(error?: boolean): void;
    }
  >;
}

/** A pool from the package `postgres`. */
export interface PostgresPool {
  /** Acquires a connection from the pool. */
  reserve(): Promise<{
    /** Runs a statement. */
    unsafe(text: string, values: never[]): PromiseLike<unknown>;
    /** Returns the connection to the pool. */
    release(): void;
  }>;
}

const ignore = (): void => {};

/**
 * Destroys the socket of a discarded connection, which could otherwise stay open: `mysql2` only half-closes it, and
 * `pg` may wait for its statements.
 */
function destroySocket(client: object): void {
  const { connection } = client as { readonly connection?: { readonly stream?: { destroy?(): unknown } } };
  connection?.stream?.destroy?.();
}

/**
 * Creates a `Database` for PostgreSQL from a `pg` or `postgres` pool.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `missing-package` for a pool of `postgres` 3
 */
export function postgresDatabase(pool: PgPool | PostgresPool, settings: DatabaseSettings = {}): Database {
  const inner = pool as Partial<PostgresPool> as DriverPool & Partial<PostgresPool>;
  const size = inner.options?.max;
  if (typeof inner.reserve === 'function') {
    checkPostgresVersion(pool);
    const connect = postgresConnector(pool as PostgresPool);
    return registerPool(pool, createDatabase('postgres', connect, settings), sharedPool(size, connect));
  }
  const connect = pgConnector(pool as PgPool);
  const connectExtra: Connect = async () => connectOnce(copyPgPool(inner), pgConnector);
  return registerPool(pool, createDatabase('postgres', connect, settings), sharedPool(size, connect, connectExtra));
}

/** Returns the function that reserves connections of a `postgres` pool. */
export function postgresConnector(pool: PostgresPool): Connect {
  const preparer = new Preparer();
  return async () => {
    const connection: { unsafe: Unsafe<unknown>; release(): void } = await pool.reserve();
    let lastQuery: unknown;
    const unsafe: Unsafe<unknown> = (...args) => (lastQuery = connection.unsafe(...args));
    return {
      driver: connection,
      sessionId: () => sessionIdOf(lastQuery),
      query: (text, values) => preparer.query(unsafe, text, values as never[]),
      release(isBroken) {
        if (isBroken) closeConnectionOf(lastQuery);
        connection.release();
      },
    };
  };
}

function pgConnector(pool: PgPool): Connect {
  // Without a listener, losing an idle connection would crash the process. The next statement reconnects or fails.
  pool.off?.('error', ignore); // an earlier call may have added the listener
  pool.on?.('error', ignore);
  return async () => {
    const client = await pool.connect();
    client.on?.('error', ignore);
    return {
      driver: client,
      sessionId: () => (client as { readonly processID?: unknown }).processID,
      query: (text, values) => queryPg(pool, client, text, values),
      release(isBroken) {
        client.off?.('error', ignore);
        client.release(isBroken);
        if (isBroken) destroySocket(client);
      },
    };
  };
}

/** A pool from `mysql2/promise` or `mariadb`. */
export interface MysqlPool {
  /** Acquires a connection from the pool. */
  getConnection(): Promise<{
    /** Runs a statement. */
    query(text: string, values: unknown[]): Promise<unknown>;
    /** Returns the connection to the pool. */
    release(): unknown;
    /** Closes the connection. */
    destroy(): unknown;
  }>;
}

/**
 * Adds `AND NO CHAIN NO RELEASE` to a COMMIT or ROLLBACK. Otherwise the server setting `completion_type` could make the
 * statement start a new transaction or close the connection.
 */
const withNoChain = (text: string): string =>
  text === 'COMMIT' || text === 'ROLLBACK' ? `${text} AND NO CHAIN NO RELEASE` : text;

/**
 * Creates a `Database` for MariaDB or MySQL from a `mysql2/promise` or `mariadb` pool.
 *
 * MariaDB and MySQL may run with `autocommit` off, and with any `completion_type`. If the default engine is MyISAM,
 * Aria or MEMORY, quorate creates its tables in InnoDB. Calls reject with code `missing-package` if the server has the
 * mode `NO_BACKSLASH_ESCAPES`, and the version of `mysql2` ignores it.
 *
 * @throws InvalidOptionError
 */
export function mysqlDatabase(pool: MysqlPool, settings: DatabaseSettings = {}): Database {
  const connect = mysqlConnector(pool);
  const database = createDatabase('mysql', connect, settings);
  const inner = (pool as { readonly pool?: Partial<DriverPool> }).pool;
  const connectExtra: Connect = async () => connectOnce(copyMysqlPool(inner as DriverPool), mysqlConnector);
  const shared = sharedPool(inner?.config?.connectionLimit, connect, connectExtra);
  return registerPool(pool, database, shared);
}

function mysqlConnector(pool: MysqlPool): Connect {
  return async () => {
    const connection = await pool.getConnection();
    await checkMysqlConnection(connection).catch((error: unknown) => {
      connection.destroy();
      throw error;
    });
    return {
      driver: connection,
      sessionId: () => (connection as { readonly threadId?: unknown }).threadId,
      query: (text, values) => connection.query(withNoChain(text), values),
      release(isBroken) {
        if (!isBroken) return connection.release();
        const closing = connection.destroy();
        destroySocket(connection);
        return closing;
      },
    };
  };
}

export type { SqliteHandle };

/**
 * Creates a `Database` for SQLite from a `node:sqlite`, `better-sqlite3` or `libsql` handle. Transactions run one at
 * a time.
 *
 * All three drivers give the same results. A query takes one statement, and a value for each placeholder: a string,
 * number, bigint, boolean, bytes or `null`. It rejects anything else, such as a `Date`, with code `invalid-option`. In
 * rows, a blob is a `Buffer`, and an integer is a bigint if a number would round it.
 *
 * Other statements on the handle become part of the running transaction. Once this package keeps tables in the
 * database, that happens only while the transaction awaits a timer or I/O. Inside a transaction, use only its `query`:
 * a nested transaction on the same database would wait forever.
 *
 * @throws InvalidOptionError
 */
export function sqliteDatabase(handle: SqliteHandle, settings: DatabaseSettings = {}): Database {
  const connection = { driver: handle, query: sqliteQuery(handle) };
  return sqliteDatabaseOn(() => connection, settings);
}

/** Like {@link sqliteDatabase}, for a handle that may be replaced between two callers. */
export function sqliteDatabaseOn(source: HandleSource, settings: DatabaseSettings): Database {
  const database: Database = createDatabase(
    'sqlite',
    queueTurns(source, () => database),
    settings,
  );
  return database;
}

function createDatabase(
  dialect: SqlDialect,
  connect: DatabaseOptions['connect'],
  settings: DatabaseSettings,
): Database {
  checkOptionKeys(`${dialect}Database`, settings, SHARED_OPTION_KEYS);
  return new Database({ ...pickOptions({ ...settings }, SHARED_OPTION_KEYS), dialect, connect });
}
