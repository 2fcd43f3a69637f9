import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { backOffMs, onAbort } from '../../../base/waiting/index.js';
import { isReadOnly, storeError } from './errors.js';
import type { Pool, PostgresRow, PostgresValue } from './statements.js';
import type postgres from 'postgres';
import type { ServerSettings } from '../../../io/client/settings.js';

/** The package `postgres`. */
type Postgres = typeof postgres;

/** The pauses of the package before it connects again: short, since sessions are lost meanwhile. */
const RECONNECTS = { backoffMs: 50, maxBackoffMs: 1000 };

/** Types of PostgreSQL, by their numbers: without them each statement would be described first, which takes a round trip. */
export const TEXT = 25;
const BYTEA = 17;

/** What comes before the hosts of a url, the hosts, and the rest. */
const URL_PARTS = /^([a-z]+:\/\/(?:[^/?]*@)?)([^/?]*)(.*)$/s;

/** How {@link createPool} connects. */
export interface PoolOptions extends ServerSettings {
  readonly url: string;
  readonly maxConnections: number;
  /** The channel of the hints. */
  readonly channel: string;
  readonly hint: (message: string) => void;
}

/** Connections by the package `postgres`, each opened when it is needed: one listens, one renews if there are three, the others do the rest. */
export function createPool(postgres: Postgres, options: PoolOptions): Pool {
  const { maxConnections } = options;
  const usual = new Connections(postgres, options, Math.max(maxConnections - 2, 1));
  const urgent = maxConnections > 2 ? new Connections(postgres, options, 1) : usual;
  return {
    query: (text, values, signal) => usual.query(text, values, signal),
    urgentQuery: (text, values, signal) => {
      const own = urgent.query(text, values, signal);
      if (urgent === usual || urgent.isConnected) return own;
      // The server may take no further connection, and the usual ones may be busy. Renewing twice does no harm.
      return Promise.any([own, usual.query(text, values, signal)]).catch(() => own);
    },
    listen: () => usual.listen(),
    close: async () => void (await Promise.all([usual.close(), urgent.close()])),
  };
}

/** A pool of the package `postgres`, which has replaced so many others. */
export function openPool(
  postgres: Postgres,
  { url, tls, callTimeoutMs, random }: ServerSettings & { readonly url: string },
  replacements: number,
  own: postgres.Options<Record<string, never>>,
): ReturnType<Postgres> {
  const [, before, list, after] = URL_PARTS.exec(url)!;
  const hosts = list!.split(',');
  hosts.push(...hosts.splice(0, replacements % hosts.length)); // a silent host must not be the first each time
  return postgres(`${before}${hosts.join()}${after}`, {
    ...own,
    connect_timeout: callTimeoutMs / hosts.length / 1000,
    backoff: (retries) => backOffMs(RECONNECTS, retries + 1, random) / 1000,
    prepare: false, // transaction poolers may not know prepared statements
    fetch_types: false,
    ...(hosts.length > 1 && { target_session_attrs: 'primary' }),
    ...(tls !== null && { ssl: { ...tls, rejectUnauthorized: true } }),
  });
}

/** Some connections, which are replaced together when their server is silent or no longer the primary. */
class Connections {
  /** Whether a statement was answered since a connection was last closed. */
  isConnected = false;
  readonly #postgres: Postgres;
  readonly #options: PoolOptions;
  readonly #max: number;
  #sql: ReturnType<Postgres>;
  #replacements = 0;
  /** How often the server has said that it answers a commit which no standby has confirmed. */
  #unconfirmed = 0;
  #isListening = false;
  #isOpen = true;

  constructor(postgres: Postgres, options: PoolOptions, max: number) {
    this.#postgres = postgres;
    this.#options = options;
    this.#max = max;
    this.#sql = this.#connect();
  }

  #connect(): ReturnType<Postgres> {
    return openPool(this.#postgres, this.#options, this.#replacements, {
      max: this.#max,
      onclose: () => void (this.isConnected = false),
      onnotice: (notice) => void (notice['routine'] === 'SyncRepWaitForLSN' && this.#unconfirmed++),
    });
  }

  async query(text: string, values: readonly PostgresValue[], signal: AbortSignal): Promise<readonly PostgresRow[]> {
    signal.throwIfAborted();
    const [sql, unconfirmed] = [this.#sql, this.#unconfirmed];
    const typed = values.map((value) => {
      return value === null ? null : sql.typed(value as string, typeof value === 'string' ? TEXT : BYTEA);
    });
    const query = sql.unsafe(text, typed);
    const unwatch = onAbort(signal, () => {
      const isQueued = (query as { readonly state?: unknown }).state === null; // it has no connection yet
      if (isQueued) void query.cancel();
      if (isQuorateError(signal.reason, 'timeout')) this.#replace(sql); // it may be cut off without notice
    });
    try {
      const rows = await query;
      if (sql === this.#sql) this.isConnected = true;
      if (this.#unconfirmed === unconfirmed) return rows;
      const message = 'PostgreSQL: the wait for the synchronous standby was cancelled; read before you write again';
      throw new QuorateError('unavailable', message, { outcome: 'unknown' });
    } catch (error) {
      if (isReadOnly(error)) this.#replace(sql); // the url may lead to a new primary by now
      throw error;
    } finally {
      unwatch();
    }
  }

  /** Opens a new connection, unless another call has done so. Calls on the old one may still end. */
  #replace(old: ReturnType<Postgres>): void {
    if (this.#sql !== old || !this.#isOpen) return;
    this.#replacements++;
    this.isConnected = false;
    this.#sql = this.#connect();
    void old.end({ timeout: this.#options.callTimeoutMs / 1000 }).catch(this.#options.report);
    if (!this.#isListening) return;
    this.#isListening = false;
    this.listen();
  }

  /** Begins to listen for hints, if it does not yet. Where that is impossible there are none. */
  listen(): void {
    if (this.#isListening || !this.#isOpen) return;
    this.#isListening = true;
    const { channel, hint, report } = this.#options;
    const sql = this.#sql;
    sql.listen(channel, hint).catch((error: unknown) => {
      if (!this.#isOpen || this.#sql !== sql) return;
      this.#isListening = false;
      report(storeError(error)); // watches go on by polling
    });
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await this.#sql.end({ timeout: 0 }).catch(this.#options.report);
  }
}
