/**
 * Records which driver pool is behind each `Database`, and reads driver internals. The engines (the library's SQL
 * backends) need these to share the application's pool without exhausting it.
 */
import { sharedWeakMap } from '../../core/copies.ts';
import type { Database, SqlConnection } from './database.ts';
import type { HandlerQuota } from './handler-share.ts';
import type { PoolShare } from './pool-share.ts';
import type { SharedListener } from './shared-listen.ts';
import type { WakeNotifier } from './wake-notifier.ts';

/** Acquires a connection. */
export type Connect = () => Promise<SqlConnection>;

/** A pool whose driver is known to close a broken connection at once, even during a statement. */
export interface KnownPool {
  /** The maximum number of connections, if the pool has a limit. */
  readonly size?: number | undefined;
  /** How many of its connections the engines may hold together. */
  readonly share: number;
  readonly connect: Connect;
  /** Opens a connection outside the pool. Releasing the connection closes it. */
  connectExtra?: Connect | undefined;
  /** The engines' quota in the pool, and the quota of the connection outside it. Created on first use. */
  shares?: { readonly inPool: PoolShare; readonly extra: PoolShare | undefined };
  /** The quota of the transactions in which handlers run. Created on first use. */
  handlerQuota?: HandlerQuota;
}

/** The state that all users of a driver's pool share. A database without such a pool stands for its own pool. */
interface PoolState {
  known?: KnownPool | undefined;
  /** The listening connection, if the driver does not keep one itself. */
  listener?: SharedListener;
  /** Whether the connections of a `pg` pool change their server session, as behind PgBouncer. */
  isBehindPooler?: boolean;
  /** Carries the wakes of all transaction tables in the pool. */
  sagaNotifier?: WakeNotifier;
  /** The `Admission` of the pool's XA branches. */
  xaAdmission?: object;
  /** The `PinnedConnections` of XA branches. They are kept under the `Database`, whose wrappers must not share them. */
  pinnedConnections?: object;
}

// eslint-disable-next-line no-restricted-syntax -- a pool belongs to its driver
const poolStates = /* @__PURE__ */ sharedWeakMap<object, PoolState>('poolStates');

/** Returns the state of a driver's pool. It is kept in a table, because the pool belongs to the application. */
export function poolStateOf(pool: object): PoolState {
  return poolStates.getOrInsertComputed(pool, () => ({}));
}

/** Records which pool a database was created from. */
export function registerPool(pool: object, database: Database, knownPool: KnownPool | undefined): Database {
  // Not enumerable, so that logging a database does not print the pool's password.
  Object.defineProperty(database, 'poolOrigin', { value: { pool, database }, configurable: true });
  poolStateOf(pool).known ??= knownPool;
  return database;
}

/** Returns the same object for all databases that were created from the same pool. */
export function poolOf(database: Database): object {
  return database.poolOrigin?.pool ?? database;
}

/**
 * Returns the pool behind a database. Returns `undefined` for a user's wrapper of a database, since connecting through
 * the pool would bypass the wrapper's methods.
 */
export function knownPoolOf(database: Database): KnownPool | undefined {
  return database.poolOrigin?.database === database ? poolStates.get(poolOf(database))?.known : undefined;
}

/** A pool of `postgres` runs LISTEN on a separate connection. */
interface ListeningPool {
  listen(channel: string, listener: () => void): Promise<{ unlisten(): Promise<unknown> }>;
}

/** Returns a function that gets an answer from the server without a pooled connection, if the driver allows that. */
export function pingOf(database: Database): (() => Promise<unknown>) | undefined {
  const connectExtra = knownPoolOf(database)?.connectExtra;
  if (connectExtra !== undefined) return async () => (await connectExtra()).release(false);
  const pool = poolOf(database);
  if (!('reserve' in pool && 'listen' in pool)) return undefined;
  return async () => (await (pool as ListeningPool).listen('quorate_ping', () => {})).unlisten();
}

/** How many connections of a pool the engines may hold. */
export const shareOf = (size: number): number => Math.max(1, Math.floor(size * 0.8));

/**
 * Describes an application's pool, and leaves a fifth of it to the application. Returns `undefined` if its size is
 * unknown.
 */
export function sharedPool(size: unknown, connect: Connect, connectExtra?: Connect): KnownPool | undefined {
  if (size === undefined) return undefined;
  const share = Number(size) > 0 ? shareOf(Number(size)) : Infinity; // 0 means unlimited in mysql2
  return { size: Number(size) || undefined, share, connect, connectExtra };
}

/** The members that `pg` and `mysql2` pools have in addition to the methods required of custom pools. */
export interface DriverPool {
  readonly constructor: new (options: object) => DriverPool;
  readonly options?: { readonly max?: number };
  readonly config: { readonly connectionLimit: number; readonly connectionConfig: { readonly database?: string } };
  listeners(event: string): unknown[];
  on(event: string, listener: unknown): unknown;
  promise(): DriverPool;
  end(): Promise<unknown>;
}

/** The database name configured on a `mysql2/promise` pool: `''` for none, `undefined` for other drivers. */
export function configuredNameOf(database: Database): string | undefined {
  const { pool } = poolOf(database) as { readonly pool?: { readonly config?: Partial<DriverPool['config']> } };
  const settings = pool?.config?.connectionConfig;
  return settings && (settings.database ?? '');
}

/** Creates an empty `pg` pool with the same settings. */
export const copyPgPool = (pool: DriverPool): DriverPool => copyPool(pool, pool.options!, 'connect');

/** Creates an empty `mysql2/promise` pool with the settings of the given inner pool. */
export function copyMysqlPool(pool: DriverPool): DriverPool {
  const original = pool.config.connectionConfig;
  // Copy the connection settings, because the new pool modifies them.
  const connectionConfig = Object.create(original, Object.getOwnPropertyDescriptors(original)) as object;
  return copyPool(pool, { config: { ...pool.config, connectionConfig } }, 'connection').promise();
}

/**
 * Creates an empty pool of the same class.
 *
 * @param event - the event for a new connection. Its listeners are copied, because they may set a role
 */
function copyPool(pool: DriverPool, options: object, event: string): DriverPool {
  const copy = new pool.constructor(options);
  for (const listener of pool.listeners(event)) copy.on(event, listener);
  return copy;
}

/** Acquires one connection from a temporary pool. Releasing the connection closes the pool. */
export async function connectOnce(
  pool: Pick<DriverPool, 'end'>,
  createConnector: (pool: never) => Connect,
): Promise<SqlConnection> {
  const end = (): void => void pool.end().catch(() => {}); // the connection may be gone
  try {
    const connection = await createConnector(pool as never)();
    return {
      ...connection,
      release(isBroken) {
        connection.release(isBroken);
        end();
      },
    };
  } catch (error) {
    end();
    throw error;
  }
}

/**
 * Closes the connection of a `postgres` query, for which there is no public API. Returns `false` if the query has
 * no connection.
 */
export function closeConnectionOf(query: unknown): boolean {
  const { connection } = Object(query) as { readonly connection?: { readonly destroy?: () => void } | null };
  connection?.destroy?.();
  return connection?.destroy !== undefined;
}

/** The process id of the server session that ran a `postgres` query. */
export function sessionIdOf(query: unknown): unknown {
  return (Object(query) as { readonly state?: { readonly pid?: unknown } | null }).state?.pid;
}
