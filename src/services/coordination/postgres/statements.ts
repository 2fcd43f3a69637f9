/**
 * Runs the SQL statements of a PostgreSQL store on a connection pool, with timeouts, retries after transaction
 * conflicts, and detection of stuck writes.
 */
import { QuorateError } from '../../../core/errors.ts';
import { onAbort, retryTemporary } from '../../../core/waiting/index.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { ServerSettings } from '../../../engines/client/settings.ts';
import { isCollision, postgresError } from '../../../engines/sql/postgres-errors.ts';

/** A parameter of a statement: bytes, `null`, or a string for every other type. */
export type PostgresValue = string | Uint8Array | null;

/** A row of a query result: an object whose keys are the column names. */
export type PostgresRow = Readonly<Record<string, unknown>>;

/**
 * Runs one statement in its own transaction, and resolves with its rows. With the package `pg`:
 * `async (text, values) => (await pool.query(text, values)).rows`. Rejects with the error of the server, which has its `code`.
 *
 * @param signal - aborts when the caller has given up. Do not cancel a statement that was sent: a commit that waits for a standby would
 * become visible without it.
 */
export type PostgresQuery = (
  text: string,
  values: PostgresValue[],
  signal: AbortSignal,
) => PromiseLike<readonly PostgresRow[]>;

/** Computes a statement's parameters just before it is sent, so that a batch can omit aborted writes. */
export type LazyValues = () => PostgresValue[];

/** A {@link PostgresQuery} that can compute its parameters after it has acquired a connection. */
export type LazyQuery = (
  text: string,
  values: PostgresValue[] | LazyValues,
  signal: AbortSignal,
) => Promise<readonly PostgresRow[]>;

/** The connections on which a store runs its statements. */
export interface Pool {
  readonly query: PostgresQuery;
  /** Runs session renewals, which must not queue behind other statements. */
  readonly urgentQuery: PostgresQuery;
  /**
   * Like `query`, but computes the parameters only once it has a connection. If present, it replaces `query` and
   * `urgentQuery`.
   */
  readonly lazyQuery?: LazyQuery;
  /** Starts listening for change hints, if the pool supports that. */
  listen(): void;
  /** Whether `listen` has no effect. */
  readonly lacksHints?: boolean;
  close(): Promise<void>;
}

/** The settings of a store on PostgreSQL. */
export interface PostgresSettings extends ServerSettings {
  readonly pool: Pool;
  readonly schema: string;
  /** Whether the user set the `schema` option. */
  readonly isNamed?: boolean;
  readonly pollMs: number;
}

/**
 * The kind of a statement. A `write` or a session `renewal` can block on the server indefinitely, so it is not sent
 * while an earlier statement is stuck. A `read` always finishes.
 */
export type StatementKind = 'read' | 'write' | 'renewal';

/** Runs a statement as part of a call. Rejects with the error of the driver. */
export type Send = (text: string, values?: LazyValues) => Promise<readonly PostgresRow[]>;

/** The backoff after the server aborts a statement because of a concurrent transaction. */
const COLLISION_BACKOFF = { backoffMs: 2, maxBackoffMs: 50 };

/**
 * Fractions of the call timeout. The server ends lock waits at `LOCK_TIMEOUT_FRACTION`, so a statement still running at
 * `STUCK_FRACTION` is stuck.
 */
const [LOCK_TIMEOUT_FRACTION, STUCK_FRACTION] = [0.8, 0.9];

/** The longest `lock_timeout`, in milliseconds. */
const MAX_LOCK_TIMEOUT_MS = 2 ** 31 - 1;

/** Finds waits that `lock_timeout` does not end: for a standby, for the disk, or for a table lock during planning. */
const FIND_STUCK_SQL = `SELECT wait_event FROM pg_stat_activity
  WHERE datname = current_database() AND state = 'active' AND query ~ $1 AND wait_event ~* '^(SyncRep|WAL|relation)'
    AND query_start < clock_timestamp() - $2::text::interval LIMIT 1`;

/**
 * Runs a store's statements, and keeps abandoned ones from piling up on the server. A statement keeps running after its
 * connection closes, and cancelling it is unsafe: a commit that waits for a standby would become visible, and be lost
 * in a failover. So the server times out lock waits, and no new write is sent while a write is stuck for another
 * reason.
 */
export class StatementRunner {
  /** The `lock_timeout` of statements, in milliseconds. */
  readonly lockTimeoutMs: number;
  readonly calls: EngineCalls;
  readonly #settings: PostgresSettings;
  /** Whether a call has been aborted since the last check for stuck statements. */
  #mayBeStuck = false;

  constructor(settings: PostgresSettings) {
    const { clock, callTimeoutMs: timeoutMs } = settings;
    this.#settings = settings;
    this.calls = new EngineCalls({ engine: 'PostgreSQL', clock, timeoutMs });
    this.lockTimeoutMs = Math.min(Math.ceil(timeoutMs * LOCK_TIMEOUT_FRACTION), MAX_LOCK_TIMEOUT_MS);
  }

  /** Runs one or more statements as a single call. @throws QuorateError with one of the codes of `CoordinationStore` */
  run<Result>(
    kind: StatementKind,
    signal: AbortSignal | undefined,
    work: (send: Send) => Promise<Result>,
  ): Promise<Result> {
    return this.calls.run(signal, (callSignal) => this.runWithin(kind, callSignal, work));
  }

  /** Like `run`, for calls that have already started and have their own timeout. */
  async runWithin<Result>(
    kind: StatementKind,
    callSignal: AbortSignal,
    work: (send: Send) => Promise<Result>,
  ): Promise<Result> {
    const { clock, random, pool } = this.#settings;
    const query = kind === 'renewal' ? pool.urgentQuery : pool.query;
    const send: Send = (text, values = () => []) => {
      const attempt = async (): Promise<readonly PostgresRow[]> =>
        pool.lazyQuery?.(text, values, callSignal) ?? query(text, values(), callSignal);
      return retryTemporary({ ...COLLISION_BACKOFF, clock, random, signal: callSignal }, attempt, isCollision);
    };
    const unwatch = onAbort(callSignal, () => void (this.#mayBeStuck = true));
    try {
      if (kind !== 'read' && this.#mayBeStuck) await this.#throwIfStuck(send);
      return await work(send);
    } catch (error) {
      throw postgresError(error);
    } finally {
      unwatch();
    }
  }

  /**
   * Looks for stuck statements, including those of other processes, since each new process would otherwise add one.
   * Resolves with a wait event, or `null`.
   */
  async findStuck(send: Send): Promise<string | null> {
    const { schema, callTimeoutMs } = this.#settings;
    const age = `${Math.min(Math.ceil(callTimeoutMs * STUCK_FRACTION), MAX_LOCK_TIMEOUT_MS)} ms`;
    const event = (await firstRowIfAllowed(send(FIND_STUCK_SQL, () => [`"${schema}"[.][a-z]`, age])))?.['wait_event'];
    this.#mayBeStuck = typeof event === 'string';
    return typeof event === 'string' ? event : null;
  }

  async #throwIfStuck(send: Send): Promise<void> {
    const event = await this.findStuck(send);
    if (event === null) return;
    const remedy = event === 'SyncRep' ? 'bring back the synchronous standby' : 'look at pg_stat_activity';
    throw new QuorateError('unavailable', `PostgreSQL: an earlier write still waits for ${event}; ${remedy}`);
  }

  /** Rejects in-flight and future calls, and closes the connections. */
  async close(): Promise<void> {
    this.calls.close();
    await this.#settings.pool.close();
  }
}

/** Returns a query's first row, or `undefined` if permission is denied. Operators may hide system views. */
export async function firstRowIfAllowed(rows: Promise<readonly PostgresRow[]>): Promise<PostgresRow | undefined> {
  const classified = rows.catch((error: unknown) => Promise.reject(postgresError(error)));
  return (await nullOnError('unauthorized', classified))?.[0];
}
