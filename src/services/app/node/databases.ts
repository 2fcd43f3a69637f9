/** Opens a connection pool for a database URL, with whichever driver is installed. */
import { connect, type Socket } from 'node:net';
import type * as Mysql from 'mysql2/promise';
import type Pg from 'pg';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { exportsOf, requireInstalled, isNotInstalled, missingPackageError } from '../../../core/optional-package.ts';
import { pickOptions } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import { checkServerOptions, type ServerOptions } from '../../../engines/client/settings.ts';
import { checkEngineTls } from '../../../engines/client/tls.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { mysqlDatabase, postgresConnector, postgresDatabase } from '../../../engines/sql/drivers.ts';
import { connectOnce, knownPoolOf, poolOf, shareOf } from '../../../engines/sql/pools.ts';
import { loadPostgres, PostgresClient } from '../../../engines/sql/postgres-client.ts';
import { readPostgresUrl } from '../../../engines/sql/postgres-url.ts';
import { borrowConnections, type Connections } from '../../../engines/sql/table-access.ts';
import { checkMysqlSsl, parametersOf, readUrlTls, withoutVerificationFlags } from '../../../engines/sql/url-tls.ts';
import { openConnections } from '../../engine-client/postgres.ts';
import { createPgPool, readPgTls } from './pg-pool.ts';
import { PoolSockets } from './pool-sockets.ts';
import { sqliteDrivers } from './sqlite.ts';
import { shownScheme, type UrlSource } from './url.ts';

/** A database that owns its connection pool. */
export interface OpenedDatabase extends Connections {
  /** Closes its connections. */
  readonly close: () => Promise<void>;
}

export interface PoolSettings extends ServerOptions {
  readonly source: UrlSource;
  readonly maxConnections: number;
  /** Whether to create a missing SQLite file, and set it up for use by several processes. */
  readonly creates: boolean;
}

/** Loads a driver (an optional peer dependency), and opens a database with it. */
export type OpenDatabase = (address: string, settings: PoolSettings) => Promise<OpenedDatabase>;

/** The open function of each driver, by package name. The first installed driver is used. */
export type Drivers = Readonly<Record<string, OpenDatabase>>;

/** How long a server has to accept a connection. */
const CONNECT_TIMEOUT_MS = 10_000;

export async function loadPg(): Promise<typeof Pg> {
  try {
    return requireInstalled(await import('pg')).default;
  } catch (cause) {
    throw missingPackageError('pg', 'this database', cause);
  }
}

async function loadMysql(): Promise<typeof Mysql> {
  try {
    return exportsOf(await import('mysql2/promise'));
  } catch (cause) {
    throw missingPackageError('mysql2', 'this database', cause);
  }
}

/**
 * Wraps a driver so that Prisma's `?schema=` URL parameter sets the connection's `search_path`. If a connection pooler
 * rejects that startup option, it connects without it: quorate's own statements are schema-qualified anyway.
 */
function withSearchPath(open: OpenDatabase): OpenDatabase {
  return async (address, settings) => {
    const { url, schema } = readPostgresUrl(address);
    if (schema === undefined) return open(url, settings);
    const options = `${parametersOf(url).get('options') ?? ''} -c search_path="${schema}",public`.trim();
    const opened = await open(`${url}${url.includes('?') ? '&' : '?'}options=${encodeURIComponent(options)}`, settings);
    const { database } = opened;
    // Open a test connection, to see whether a pooler rejects the option. Other errors are ignored here, because the
    // first statement reports them.
    const refusal = database.borrow(async () => '').catch(reasonOf);
    const reason = await waitAtMost({ clock: database.clock, timeoutMs: CONNECT_TIMEOUT_MS }, refusal);
    if (!/unsupported startup parameter|command-line options/i.test(reason ?? '')) return { ...opened, schema };
    await opened.close();
    return { ...(await open(url, settings)), schema };
  };
}

/** Logs in and out, and returns the socket. Errors do not matter: even a refusal shows that the server answers. */
function probePostgres(client: Pg.Client): Socket {
  client.on('error', () => {});
  client
    .connect()
    .then(() => client.end())
    .catch(() => {});
  return client.connection.stream as Socket;
}

const postgresDrivers: Drivers = {
  postgres: withSearchPath(async (url, settings) => {
    const postgres = await loadPostgres('this database');
    const options = { ...checkServerOptions({ callTimeoutMs: CONNECT_TIMEOUT_MS, ...settings }), url };
    const open = (size: number): PostgresClient => new PostgresClient(postgres, { ...options, prepares: true }, size);
    return openConnections(open, settings.maxConnections, options.clock, shareOf(settings.maxConnections));
  }),
  pg: withSearchPath(async (url, settings) => {
    const config = { max: settings.maxConnections, connectionTimeoutMillis: CONNECT_TIMEOUT_MS };
    const pg = await loadPg();
    const pool = createPgPool(pg, readPgTls(url, checkEngineTls(settings.tls)), config);
    const sockets = new PoolSockets(settings.clock);
    pool.on('connect', (client) => sockets.add((client as Pg.Client).connection.stream as Socket));
    return {
      ...borrowConnections(postgresDatabase(pool, pickOptions(settings, 'clock'))),
      close: () => sockets.closeAfter(pool.end(), () => probePostgres(new pg.Client(pool.options))),
    };
  }),
};

/**
 * Lets a call open an extra connection when the user's pool from the `postgres` package is exhausted. That requires a
 * copy of the pool, which only the package can create. It is set up here because `postgresDatabase` must not import the
 * package. If the copy fails, the call keeps waiting for the user's pool.
 */
export function allowExtraConnections(database: Database): void {
  const [known, pool] = [knownPoolOf(database), poolOf(database)];
  if (known === undefined || !('reserve' in pool && 'options' in pool)) return;
  known.connectExtra ??= async () => {
    const postgres = await loadPostgres('this database');
    // Use the package only if it created the pool: another version could misread the options.
    if (!('PostgresError' in pool) || pool.PostgresError !== postgres.PostgresError) return known.connect();
    const options: object = { ...(pool.options as object), min: 0, onclose: undefined };
    return connectOnce(postgres(options), postgresConnector);
  };
}

/** Like {@link probePostgres}. It completes the login, because MySQL blocks a host that keeps abandoning handshakes. */
function probeMysql(
  createConnection: typeof Mysql.createConnection,
  options: Mysql.ConnectionOptions,
  { socketPath, host, port }: Mysql.ConnectionOptions,
): Socket {
  const stream = (socketPath ? connect(socketPath) : connect(port!, host)).on('error', () => {});
  createConnection({ ...options, stream })
    .then((connection) => connection.on('error', () => {}).end())
    .catch(() => {});
  return stream;
}

const mysqlDrivers: Drivers = {
  async mysql2(address, settings) {
    const { createConnection, createPool } = await loadMysql();
    const tls = checkEngineTls(settings.tls);
    // Leave mysql2's own `ssl` formats to it: JSON options, or the name of its built-in profile.
    const isForDriver = tls === null && /^\s*(\{|"?Amazon RDS)/.test(parametersOf(address).get('ssl') ?? '');
    const { url, ssl } = isForDriver ? { url: address, ssl: undefined } : readUrlTls(address, tls);
    const options = {
      uri: withoutVerificationFlags(url),
      connectTimeout: CONNECT_TIMEOUT_MS,
      supportBigNumbers: true, // otherwise large BIGINT values in user queries would be rounded
      ...(typeof ssl === 'object' && { ssl }),
    };
    const pool = createPool({ ...options, connectionLimit: settings.maxConnections });
    const sockets = new PoolSockets(settings.clock);
    pool.pool.on('connection', (connection) => sockets.add((connection as unknown as { stream: Socket }).stream));
    // The driver's parsed settings also cover its own `ssl` formats.
    const { connectionConfig } = pool.pool.config as { readonly connectionConfig: Mysql.ConnectionOptions };
    if (isForDriver) checkMysqlSsl(address, Object(connectionConfig.ssl) as object);
    return {
      ...borrowConnections(mysqlDatabase(pool, pickOptions(settings, 'clock'))),
      close: () => sockets.closeAfter(pool.end(), () => probeMysql(createConnection, options, connectionConfig)),
    };
  },
};

/** The drivers for each URL scheme. */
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
 * @throws the error from `source.error` for an invalid address
 * @throws QuorateError with code `missing-package`
 */
export async function openPool(address: string, settings: PoolSettings): Promise<OpenedDatabase> {
  const { source } = settings;
  const scheme = /^[a-z]+:/.exec(address)?.[0] ?? '';
  if (Object.hasOwn(drivers, scheme)) return openWithFirstDriver(drivers[scheme]!, address, settings);
  const allowed = 'postgres://, mysql://, mariadb:// or sqlite:';
  throw source.error(`${source.name} must begin with ${allowed}, found ${shownScheme(address)}`);
}

/** Opens a database with the first driver that is installed. @throws QuorateError with code `missing-package` */
export async function openWithFirstDriver(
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
      // A driver that is installed but fails to load needs a different fix, so keep its error.
      if (!name.startsWith('node:') && !isNotInstalled(name, error.cause)) throw error;
    }
  }
  const packages = Object.keys(candidates).filter((name) => !name.startsWith('node:'));
  const remedy = `install it beside quorate: npm install ${packages[0]}`;
  throw new QuorateError('missing-package', `this database needs the package ${packages.join(' or ')}; ${remedy}`);
}
