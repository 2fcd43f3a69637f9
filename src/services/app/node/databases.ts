import type * as Mysql from 'mysql2/promise';
import type Pg from 'pg';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { isNotInstalled, notLoaded } from '../../../base/core/optional-package.js';
import { pickOptions } from '../../../base/core/options.js';
import { checkServerOptions, type ServerOptions } from '../../../io/client/settings.js';
import { checkEngineTls } from '../../../io/client/tls.js';
import { borrowed, type Connections } from '../../../io/sql/access.js';
import { mysqlDatabase, postgresDatabase } from '../../../io/sql/drivers.js';
import { shareOf } from '../../../io/sql/pools.js';
import { loadPostgres, PostgresClient } from '../../../io/sql/postgres-client.js';
import { readPostgresUrl } from '../../../io/sql/postgres-url.js';
import { ownConnections } from '../../engine-client/postgres.js';
import { sqliteDrivers } from './sqlite.js';
import { shownScheme, type UrlSource } from './url.js';

/** A database with a pool of its own. */
export interface OpenedDatabase extends Connections {
  /** Ends its connections. */
  readonly close: () => Promise<void>;
}

export interface PoolSettings extends ServerOptions {
  readonly source: UrlSource;
  readonly maxConnections: number;
  /** Whether a missing file of SQLite is created, and set up for several processes. */
  readonly creates: boolean;
}

/** Loads a driver, an optional peer, and opens a database by it. */
export type Open = (address: string, settings: PoolSettings) => Promise<OpenedDatabase>;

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
function withSearchPath(address: string): string {
  const { url, schema } = readPostgresUrl(address);
  if (schema === undefined) return url;
  return `${url}${url.includes('?') ? '&' : '?'}options=${encodeURIComponent(`-c search_path="${schema}",public`)}`;
}

const postgresDrivers: Drivers = {
  async postgres(address, settings) {
    const postgres = await loadPostgres('this database');
    const options = { ...checkServerOptions({ callTimeoutMs: CONNECT_MS, ...settings }), url: withSearchPath(address) };
    const open = (size: number): PostgresClient => new PostgresClient(postgres, options, size);
    return ownConnections(open, settings.maxConnections, options.clock, shareOf(settings.maxConnections));
  },
  async pg(address, settings) {
    const { default: pg } = await load<{ default: typeof Pg }>('pg');
    const ssl = checkEngineTls(settings.tls);
    const pool = new pg.Pool({
      connectionString: withSearchPath(address),
      max: settings.maxConnections,
      connectionTimeoutMillis: CONNECT_MS,
      ...(ssl && { ssl }),
    });
    return { ...borrowed(postgresDatabase(pool, pickOptions(settings, 'clock'))), close: () => pool.end() };
  },
};

const mysqlDrivers: Drivers = {
  async mysql2(address, settings) {
    const { createPool } = await load<typeof Mysql>('mysql2', 'mysql2/promise');
    const tls = checkEngineTls(settings.tls);
    const pool = createPool({
      uri: address,
      connectionLimit: settings.maxConnections,
      connectTimeout: CONNECT_MS,
      ...(tls && { ssl: { ...tls, verifyIdentity: true } }),
    });
    return { ...borrowed(mysqlDatabase(pool, pickOptions(settings, 'clock'))), close: () => pool.end() };
  },
};

/** The drivers by the first part of an address. */
export const drivers: Readonly<Record<string, Drivers>> = {
  'postgres:': postgresDrivers,
  'postgresql:': postgresDrivers,
  'mysql:': mysqlDrivers,
  'mariadb:': mysqlDrivers,
  get 'sqlite:'() {
    return sqliteDrivers();
  },
};

/**
 * Opens the database at an address.
 *
 * @throws the error of the source
 * @throws QuorateError with code `missing-package`
 */
export async function openPool(address: string, settings: PoolSettings): Promise<OpenedDatabase> {
  const { source } = settings;
  const scheme = /^[a-z]+:/.exec(address)?.[0] ?? '';
  if (Object.hasOwn(drivers, scheme)) return openByFirst(drivers[scheme]!, address, settings);
  const allowed = 'postgres://, mysql://, mariadb:// or sqlite:';
  throw source.error(`${source.name} must begin with ${allowed}, found ${shownScheme(address)}`);
}

/** Opens a database by the first driver that is installed. @throws QuorateError with code `missing-package` */
export async function openByFirst(
  candidates: Drivers,
  address: string,
  settings: PoolSettings,
): Promise<OpenedDatabase> {
  const { source } = settings;
  for (const [name, open] of Object.entries(candidates)) {
    try {
      return await open(address, settings);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_INVALID_URL')
        throw source.error(`${source.name} is not a valid address`);
      if (!isQuorateError(error, 'missing-package')) throw error;
      // One that is installed and does not load needs another remedy.
      if (!name.startsWith('node:') && !isNotInstalled(name, error.cause)) throw error;
    }
  }
  const packages = Object.keys(candidates).filter((name) => !name.startsWith('node:'));
  const remedy = `install it beside quorate: npm install ${packages[0]}`;
  throw new QuorateError('missing-package', `this database needs the package ${packages.join(' or ')}; ${remedy}`);
}
