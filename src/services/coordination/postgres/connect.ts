import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { checkServerOptions } from '../../../engines/client/settings.ts';
import { checkUrl } from '../../../engines/client/url.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { loadPostgres } from '../../../engines/sql/postgres-client.ts';
import { readPostgresUrl } from '../../../engines/sql/postgres-url.ts';
import type { Connections } from '../../../engines/sql/table-access.ts';
import { SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.ts';
import type { CoordinationStore } from '../store.ts';
import { createPool, type PoolOptions } from './connections.ts';
import { PostgresEngine } from './engine.ts';
import type { Pool, PostgresQuery } from './statements.ts';
import { databasePool, listeningPool, wrapUserQuery } from './user-pool.ts';

/** Options of {@link connectPostgres}. Pass one of `url`, `database` and `query`. */
export interface PostgresOptions extends ServerStoreOptions {
  /**
   * The connection URL, such as `postgres://user:password@host:5432/database`. If you list several hosts, separated
   * by commas, the primary is used.
   */
  readonly url?: string;
  /** Your own pool, wrapped by `postgresDatabase`. Changes are then detected only by polling: see `pollMs`. */
  readonly database?: Database;
  /** A function that runs statements on your own pool. Changes are then detected only by polling: see `pollMs`. */
  readonly query?: PostgresQuery;
  /**
   * The name of the schema for the store's tables: letters, digits and `_`. Missing tables are created. Stores in
   * different schemas share no data. It is required if `url` has a `?schema=`, and to create a store beside one of
   * `sqlStore`.
   *
   * @defaultValue `'quorate'`
   */
  readonly schema?: string;
  /**
   * The polling interval while something is watched, in milliseconds. The server notifies watches and locks of changes
   * at once; polling is the fallback.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
  /**
   * The maximum number of connections that the store opens to `url`; at least 2. One connection listens for changes. If
   * the maximum is 3 or more, another connection renews sessions.
   *
   * @defaultValue 4
   */
  readonly maxConnections?: number;
}

/**
 * Opens a store in a database of PostgreSQL 13 or newer.
 *
 * Writes of all clients run one at a time, and each waits for the server's disk, whatever `synchronous_commit` is.
 * Concurrent writes through one store share a commit, and each keeps its own revision, conditions and errors. The
 * server's clock decides when sessions expire. If a standby may take over, use synchronous replication. Otherwise the
 * standby can miss writes, and then issue their revision numbers again.
 *
 * With a `url`, or a `database` on a `pg` pool, a write that is cancelled while it waits for a standby rejects with
 * outcome `unknown`; with other pools it seems to succeed. While a commit waits, further writes reject with
 * `unavailable` and are not sent, so connections do not pile up. For this the store reads `pg_stat_activity`.
 *
 * The server stops waiting for a row lock after four fifths of `callTimeoutMs`. That write rejects with `unavailable`
 * and outcome `failed`.
 *
 * A process uses up to 4 connections (`maxConnections`), and briefly more after a timeout.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server`, `unknown-format` or
 *   `missing-package`
 */
export function connectPostgres(options: PostgresOptions): Promise<CoordinationStore> {
  return openWithPool(options, (settings) => resolvePool(options, settings));
}

/** Like {@link connectPostgres}, on connections shared with other engines. Closing the store leaves them open. */
export function postgresStoreOn(connections: Connections, options: PostgresOptions): Promise<CoordinationStore> {
  return openWithPool(options, async (settings) => listeningPool(connections, settings));
}

async function openWithPool(
  options: PostgresOptions,
  openPool: (settings: Omit<PoolOptions, 'url'>) => Promise<Pool>,
): Promise<CoordinationStore> {
  const { schema = 'quorate', maxConnections = 4 } = options;
  checkOptionKeys(
    'connectPostgres',
    options,
    `url database query schema pollMs maxConnections lazyConnect ${SERVER_KEYS}`,
  );
  const settings = checkServerOptions(options);
  const pollMs = checkNumber('pollMs', options.pollMs ?? 1000, { min: 1 });
  checkSchema(schema);
  checkNumber('maxConnections', maxConnections, { min: 2 });
  const onNotification = (message: string): void => engine.hint(message);
  const engine: PostgresEngine = new PostgresEngine({
    ...settings,
    schema,
    isNamed: options.schema !== undefined,
    pollMs,
    pool: await openPool({ ...settings, maxConnections, channel: schema, hint: onNotification }),
  });
  return startStore(engine, options, () => engine.prepare());
}

async function resolvePool(options: PostgresOptions, settings: Omit<PoolOptions, 'url'>): Promise<Pool> {
  const { url, database, query } = options;
  if (database !== undefined && (url ?? query) !== undefined)
    throw new InvalidOptionError('database', typeof database, 'left out when url or query is given');
  const userPool =
    database === undefined ? typeof query === 'function' && wrapUserQuery(query) : databasePool(database);
  if (userPool !== false && url === undefined) {
    if (settings.tls === null) return userPool;
    throw new InvalidOptionError('tls', 'given', 'left out with a pool of your own: set up TLS in that pool');
  }
  const driver = await loadPostgres('connectPostgres with the option url');
  const address = readPostgresUrl(checkUrl(url, ['postgres', 'postgresql']));
  if (options.schema === undefined && (address.schema ?? 'quorate') !== 'quorate') {
    const problem = `the url names the schema ${address.schema}, which does not select the store`;
    const remedy = `pass schema: 'quorate' for the store that all such urls share, or another schema for a separate one (on the command line, prefix= in the url)`;
    throw new QuorateError('invalid-option', `${problem}; ${remedy}`);
  }
  return createPool(driver, { ...settings, url: address.url });
}

function checkSchema(schema: string): string {
  if (/^[a-z_][a-z0-9_]{0,62}$/i.test(schema)) return schema;
  throw new InvalidOptionError('schema', schema, 'at most 63 letters, digits and _, not beginning with a digit');
}
