import { isQuorateError } from '../../../base/core/errors.js';
import { backOffMs, onAbort } from '../../../base/waiting/index.js';
import type { ServerSettings } from '../server.js';
import type { PostgresRow, PostgresValue } from './engine.js';
import { codeOf, storeError } from './errors.js';
import type postgres from 'postgres';

/** The package `postgres`. */
type Postgres = typeof postgres;

/** The pauses of the package before it connects again: short, since sessions are lost meanwhile. */
const RECONNECTS = { backoffMs: 50, maxBackoffMs: 1000 };

/** Types of PostgreSQL, by their numbers: without them each statement would be described first, which takes a round trip. */
const TEXT = 25;
const BYTEA = 17;

/** How {@link PostgresConnections} connect. */
export interface PostgresConnectionsOptions extends ServerSettings {
  readonly url: string;
  readonly maxConnections: number;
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
  #isOpen = true;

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
      backoff: (retries) => backOffMs(RECONNECTS, retries + 1, this.#options.random) / 1000,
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
      this.#isListening = false;
      if (this.#isOpen && this.#sql === sql) report(storeError(error)); // watches go on by polling
    });
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await this.#sql.end({ timeout: 0 }).catch(this.#options.report);
  }
}
