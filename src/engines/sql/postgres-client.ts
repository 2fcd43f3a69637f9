/**
 * The library's own PostgreSQL client, for users who pass a URL instead of a pool. It is built on the
 * package `postgres`, and reconnects after a failover.
 */
import type postgres from 'postgres';
import { isBytes } from '../../core/bytes.ts';
import { isQuorateError } from '../../core/errors.ts';
import { requireInstalled, missingPackageError } from '../../core/optional-package.ts';
import { systemClock } from '../../core/system.ts';
import { backOffMs, onAbort, sleep, Lifetime } from '../../core/waiting/index.ts';
import type { ServerSettings } from '../client/settings.ts';
import type { SqlConnection } from './database.ts';
import { checkPostgresVersion } from './driver-checks.ts';
import { isRefusedLogin } from './errors.ts';
import { listenerOf, type Listen } from './listen.ts';
import { closeConnectionOf, sessionIdOf } from './pools.ts';
import { isReadOnly, isUnconfirmedNotice, unconfirmedError } from './postgres-errors.ts';
import { isForeignParameter, splitHosts } from './postgres-url.ts';
import { Preparer, withoutPreparing, type Unsafe } from './prepared.ts';
import type { Row } from './query.ts';
import { readUrlTls, withoutParameters, type SecuredUrl } from './url-tls.ts';

/** The package `postgres`. */
export type Postgres = typeof postgres;

/** The driver's reconnect backoff. It is short, because sessions can expire during the wait. */
const RECONNECT_BACKOFF = { backoffMs: 50, maxBackoffMs: 1000 };

/** PostgreSQL type OIDs. Without explicit types, each statement needs an extra Describe round trip. */
const TEXT = 25;
const BYTEA = 17;
const UNKNOWN = 705;

/** Options of {@link PostgresClient}. */
export interface PostgresClientOptions extends ServerSettings {
  readonly url: string;
  /** Whether to prepare the statements that are marked for it. @defaultValue false */
  readonly prepares?: boolean;
}

/**
 * Imports the optional package `postgres`.
 *
 * @param call - the name of the public function, for the error message
 * @throws QuorateError with code `missing-package` if the package is missing or too old
 */
export async function loadPostgres(call: string): Promise<Postgres> {
  let driver: Postgres;
  try {
    driver = requireInstalled(await import('postgres')).default;
  } catch (cause) {
    throw missingPackageError('postgres', call, cause);
  }
  checkPostgresVersion(driver({ max: 1 })); // only a client shows the version; an unused client never connects
  return driver;
}

/**
 * Connections to whichever host in the URL is the primary. They are replaced if the server stops responding or becomes
 * a standby.
 */
export class PostgresClient {
  /** Whether a statement was answered since a connection was last closed. */
  isConnected = false;
  /** Called after all connections were replaced, including the one that listens. */
  onReplaced = (): void => {};
  readonly #postgres: Postgres;
  readonly #options: PostgresClientOptions;
  readonly #maxConnections: number;
  readonly #target: SecuredUrl;
  readonly #preparer = new Preparer();
  #sql: postgres.Sql;
  #replacements = 0;
  /** The backoff after the latest failed connection attempt. Each failure creates a new object. */
  #backoff: { readonly ms: number } | undefined;
  /** How many commits the server has acknowledged without confirmation from a standby. */
  #unconfirmedCommits = 0;
  readonly #lifetime = new Lifetime('the connection to PostgreSQL');

  constructor(postgres: Postgres, options: PostgresClientOptions, max: number) {
    this.#postgres = postgres;
    this.#options = options;
    this.#maxConnections = max;
    this.#target = readUrlTls(options.url, options.tls);
    this.#sql = this.#connect();
  }

  /** Runs one statement on any connection. */
  async query(text: string, values: readonly unknown[], signal: AbortSignal): Promise<readonly Row[]> {
    const sql = this.#sql;
    let query: postgres.PendingQuery<Row[]>;
    const unsafe: Unsafe<readonly Row[]> = (...args) => {
      signal.throwIfAborted();
      return (query = sql.unsafe(...args));
    };
    const answer = this.#withFreshLogin(() => this.#preparer.query(unsafe, text, withTypes(sql, values)));
    const unwatch = onAbort(signal, () => {
      const isQueued = (query as { readonly state?: unknown }).state === null; // the query has no connection yet
      if (isQueued) void query.cancel();
      if (isQuorateError(signal.reason, 'timeout')) this.#replace(sql); // the connection may have been dropped silently
    });
    try {
      return await this.#awaitRows(sql, answer);
    } finally {
      unwatch();
    }
  }

  /**
   * Reserves a connection for several statements.
   *
   * @param infersTypes - whether the server also infers the types of string values, as user statements expect
   */
  async reserve(infersTypes = false): Promise<SqlConnection> {
    const sql = this.#sql;
    const connection = await this.#withFreshLogin(() => sql.reserve());
    let lastQuery: PromiseLike<readonly Row[]> | undefined;
    const unsafe: Unsafe<readonly Row[]> = (...args) => (lastQuery = connection.unsafe(...args));
    return {
      driver: withoutPreparing(connection),
      sessionId: () => sessionIdOf(lastQuery),
      query: (text, values) =>
        this.#awaitRows(sql, this.#preparer.query(unsafe, text, withTypes(sql, values, infersTypes))),
      release: (isBroken) => {
        if (isBroken && !closeConnectionOf(lastQuery)) this.#replace(sql);
        connection.release();
      },
    };
  }

  /** Listens on a separate connection, until the connections are replaced. */
  readonly listen: Listen = (...args) => listenerOf(this.#sql)!(...args);

  async close(): Promise<void> {
    void this.#lifetime.close();
    await this.#sql.end({ timeout: 0 }).catch(this.#options.report);
  }

  /**
   * Runs a call, and repeats it once if it failed with a stale login error. During its reconnect backoff, the driver
   * rejects calls with its previous error without trying to connect. Callers treat a refused login as permanent, so
   * wait for the backoff to end and make a real attempt.
   */
  async #withFreshLogin<Result>(call: () => PromiseLike<Result>): Promise<Result> {
    const backoff = this.#backoff;
    try {
      return await call();
    } catch (error) {
      if (backoff === undefined || backoff !== this.#backoff || !isRefusedLogin(error)) throw error;
      await sleep(systemClock, backoff.ms + 1); // the driver uses real timers
      return call();
    }
  }

  async #awaitRows(sql: postgres.Sql, query: PromiseLike<readonly Row[]>): Promise<readonly Row[]> {
    const unconfirmed = this.#unconfirmedCommits;
    try {
      const rows = await query;
      if (sql === this.#sql) this.isConnected = true;
      if (this.#unconfirmedCommits === unconfirmed) return rows;
      throw unconfirmedError();
    } catch (error) {
      if (isReadOnly(error)) this.#replace(sql); // the URL may point to a new primary by now
      throw error;
    }
  }

  #connect(): postgres.Sql {
    const { callTimeoutMs, random } = this.#options;
    const { url, ssl } = this.#target;
    const { before, hosts, after } = splitHosts(withoutParameters(url, isForeignParameter));
    // Rotate, so that a dead host is not always first.
    hosts.push(...hosts.splice(0, this.#replacements % hosts.length));
    return this.#postgres(`${before}${hosts.join()}${after}`, {
      max: this.#maxConnections,
      onclose: () => void (this.isConnected = false),
      onnotice: (notice) => void (isUnconfirmedNotice(notice) && this.#unconfirmedCommits++),
      connect_timeout: callTimeoutMs / hosts.length / 1000,
      backoff: (retries) => (this.#backoff = { ms: backOffMs(RECONNECT_BACKOFF, retries + 1, random) }).ms / 1000,
      prepare: this.#options.prepares === true, // `unsafe` still prepares only when it is asked to
      fetch_types: false,
      ...(hosts.length > 1 && { target_session_attrs: 'primary' }),
      ...(ssl !== undefined && { ssl }),
    });
  }

  /**
   * Replaces the driver's client, unless another call has already done so. Calls on the old client may still finish.
   */
  #replace(old: postgres.Sql): void {
    if (this.#sql !== old || this.#lifetime.isClosed) return;
    this.#replacements++;
    this.isConnected = false;
    this.#sql = this.#connect();
    void old.end({ timeout: this.#options.callTimeoutMs / 1000 }).catch(this.#options.report);
    this.onReplaced();
  }
}

/** Gives string and byte values explicit types. The server infers the types of other values, such as numbers. */
function withTypes(sql: postgres.Sql, values: readonly unknown[], infersAll = false): never[] {
  return values.map((value) => {
    // Send these untyped, as `pg` does. Otherwise this driver would encode a JSON string twice.
    if (infersAll && ['string', 'number', 'bigint'].includes(typeof value)) return sql.typed(String(value), UNKNOWN);
    if (typeof value === 'string') return sql.typed(value, TEXT);
    return isBytes(value) ? sql.typed(value, BYTEA) : value;
  }) as never[];
}
