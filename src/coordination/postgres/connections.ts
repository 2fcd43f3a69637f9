import { isQuorateError } from '../../core/index.js';
import { onAbort } from '../../waiting/index.js';
import { codeOf } from './errors.js';
import type { Postgres } from './load.js';
import type { PostgresRow, PostgresValue } from './query.js';

/** Types of PostgreSQL, by their numbers: without them each statement would be described first, which takes a round trip. */
const TEXT = 25;
const BYTEA = 17;

/** How {@link PostgresConnections} connect. */
export interface PostgresConnectionsOptions {
  readonly url: string;
  readonly maxConnections: number;
  readonly callTimeoutMs: number;
  /** The channel of the hints. */
  readonly channel: string;
  readonly hint: (message: string) => void;
}

/** Connections to PostgreSQL by the package `postgres`: some for statements, and one that listens once it is needed. */
export class PostgresConnections {
  readonly #postgres: Postgres;
  readonly #options: PostgresConnectionsOptions;
  #sql: ReturnType<Postgres>;
  #isListening = false;

  constructor(postgres: Postgres, options: PostgresConnectionsOptions) {
    this.#postgres = postgres;
    this.#options = options;
    this.#sql = this.#connect();
  }

  #connect(): ReturnType<Postgres> {
    const { url, maxConnections, callTimeoutMs } = this.#options;
    return this.#postgres(url, {
      max: maxConnections - 1,
      connect_timeout: callTimeoutMs / 1000,
      backoff: (retries) => Math.min(0.05 * 2 ** retries, 1), // sessions are lost while nothing connects
      prepare: false, // transaction poolers may not know prepared statements
      fetch_types: false,
      onnotice: () => {},
    });
  }

  async query(text: string, values: readonly PostgresValue[], signal: AbortSignal): Promise<readonly PostgresRow[]> {
    const sql = this.#sql;
    const typed = values.map((value) => {
      return value === null ? null : sql.typed(value as string, typeof value === 'string' ? TEXT : BYTEA);
    });
    const unwatch = onAbort(signal, () => {
      if (isQuorateError(signal.reason, 'timeout')) this.#replace(sql); // it may be cut off without notice
    });
    try {
      return await sql.unsafe(text, typed);
    } catch (error) {
      if (codeOf(error) === '25006') this.#replace(sql); // the url may lead to a new primary by now
      throw error;
    } finally {
      unwatch();
    }
  }

  /** Opens a new connection, unless another call has done so. Calls on the old one may still end. */
  #replace(old: ReturnType<Postgres>): void {
    if (this.#sql !== old) return;
    this.#sql = this.#connect();
    void old.end({ timeout: this.#options.callTimeoutMs / 1000 }).catch(() => {});
    if (!this.#isListening) return;
    this.#isListening = false;
    this.listen();
  }

  /** Begins to listen for hints, if it does not yet. Where that is impossible there are none. */
  listen(): void {
    if (this.#isListening) return;
    this.#isListening = true;
    const { channel, hint } = this.#options;
    this.#sql.listen(channel, hint).catch(() => (this.#isListening = false));
  }

  async close(): Promise<void> {
    await this.#sql.end({ timeout: 0 }).catch(() => {});
  }
}
