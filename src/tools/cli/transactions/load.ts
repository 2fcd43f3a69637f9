import { existsSync } from 'node:fs';
import type * as Mysql from 'mysql2/promise';
import type Pg from 'pg';
import type Postgres from 'postgres';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { notLoaded } from '../../../base/core/optional-package.js';
import type { Database } from '../../../io/sql/database.js';
import { mysqlDatabase, postgresDatabase, sqliteDatabase, type SqliteHandle } from '../../../io/sql/drivers.js';
import { readPostgresUrl } from '../../../io/sql/postgres-url.js';
import { wrong } from '../shell.js';
import { shownScheme } from '../store/url.js';

/** A database for one command. */
export interface OpenedDatabase {
  readonly database: Database;
  /** Ends its connections. */
  readonly close: () => unknown;
}

/** Loads a driver, an optional peer, and opens a database by it. */
type Open = (address: string) => Promise<OpenedDatabase>;

/** How to open a database, by the names of the drivers; the first that is installed is used. */
export type Drivers = Readonly<Record<string, Open>>;

/** How long a server has to accept a connection. */
const CONNECT_MS = 10_000;

async function load<Module>(name: string, path = name): Promise<Module> {
  try {
    return (await import(path)) as Module;
  } catch (cause) {
    throw notLoaded(name, 'this database', cause);
  }
}

/** Turns Prisma's `?schema=` into a search path. */
function driverUrl(address: string): string {
  const { url, schema } = readPostgresUrl(address);
  if (schema === undefined) return url;
  return `${url}${url.includes('?') ? '&' : '?'}options=${encodeURIComponent(`-c search_path="${schema}",public`)}`;
}

const postgresDrivers: Drivers = {
  async postgres(address) {
    const { default: postgres } = await load<{ default: typeof Postgres }>('postgres');
    const sql = postgres(driverUrl(address), { max: 1, connect_timeout: CONNECT_MS / 1000, onnotice: () => {} });
    return { database: postgresDatabase(sql), close: () => sql.end({ timeout: 1 }) };
  },
  async pg(address) {
    const { default: pg } = await load<{ default: typeof Pg }>('pg');
    const pool = new pg.Pool({ connectionString: driverUrl(address), max: 1, connectionTimeoutMillis: CONNECT_MS });
    pool.on('error', () => {}); // the next statement reports it
    return { database: postgresDatabase(pool), close: () => pool.end() };
  },
};

const mysqlDrivers: Drivers = {
  async mysql2(address) {
    const { createPool } = await load<typeof Mysql>('mysql2', 'mysql2/promise');
    const pool = createPool({ uri: address, connectionLimit: 1, connectTimeout: CONNECT_MS });
    return { database: mysqlDatabase(pool), close: () => pool.end() };
  },
};

type SqliteClass = new (path: string) => SqliteHandle & { exec(text: string): unknown; close(): unknown };

function sqliteDriver(name: string, className = 'default'): Open {
  return async (address) => {
    const Sqlite = (await load<Record<string, SqliteClass>>(name))[className]!;
    const path = address.slice('sqlite:'.length);
    if (!existsSync(path)) throw wrong(`--database names a file that does not exist: ${path}`); // SQLite would make it
    const handle = new Sqlite(path);
    try {
      handle.exec('PRAGMA busy_timeout = 5000');
      handle.prepare('SELECT name FROM sqlite_master').all(); // the first statement that reads the file
      return { database: sqliteDatabase(handle), close: () => handle.close() };
    } catch (error) {
      handle.close();
      throw wrong(`--database names ${path}, which SQLite cannot read: ${(error as Error).message}`);
    }
  };
}

const sqliteDrivers: Drivers = {
  'node:sqlite': sqliteDriver('node:sqlite', 'DatabaseSync'),
  'better-sqlite3': sqliteDriver('better-sqlite3'),
  libsql: sqliteDriver('libsql'),
};

/** The drivers by the first part of an address. */
export const drivers: Readonly<Record<string, Drivers>> = {
  'postgres:': postgresDrivers,
  'postgresql:': postgresDrivers,
  'mysql:': mysqlDrivers,
  'mariadb:': mysqlDrivers,
  'sqlite:': sqliteDrivers,
};

/**
 * Opens the database at an address.
 *
 * @throws UsageError
 * @throws QuorateError with code `missing-package`
 */
export async function openDatabase(address: string): Promise<OpenedDatabase> {
  const scheme = /^[a-z]+:/.exec(address)?.[0] ?? '';
  if (Object.hasOwn(drivers, scheme)) return openByFirst(drivers[scheme]!, address);
  const allowed = 'postgres://, mysql://, mariadb:// or sqlite:';
  throw wrong(`--database must begin with ${allowed}, found ${shownScheme(address)}`);
}

/** Opens a database by the first driver that is installed. @throws QuorateError with code `missing-package` */
export async function openByFirst(candidates: Drivers, address: string): Promise<OpenedDatabase> {
  for (const [name, open] of Object.entries(candidates)) {
    try {
      return await open(address);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_INVALID_URL') throw wrong('--database is not a valid address');
      if (!isQuorateError(error, 'missing-package')) throw error;
      // One that is installed and does not load needs another remedy.
      if (!name.startsWith('node:') && !error.message.endsWith(`npm install ${name}`)) throw error;
    }
  }
  const packages = Object.keys(candidates).filter((name) => !name.startsWith('node:'));
  const remedy = `install it beside quorate: npm install ${packages[0]}`;
  throw new QuorateError('missing-package', `this database needs the package ${packages.join(' or ')}; ${remedy}`);
}
