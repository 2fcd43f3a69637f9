import { QuorateError } from '../../../base/core/errors.js';
import type { LogOptions } from '../../../base/core/report.js';
import { onAbort, retryTemporary } from '../../../base/waiting/index.js';
import { EngineCalls } from '../../../io/client/engine-calls.js';
import { unlessRefused } from '../../../io/client/errors.js';
import type { ServerSettings } from '../../../io/client/settings.js';
import { isCollision, postgresError } from '../../../io/sql/postgres-errors.js';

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

/** Gives the parameters of a statement as late as possible, so that a batch leaves out writes that were given up. */
export type LateValues = () => PostgresValue[];

/** A {@link PostgresQuery} that can ask for the parameters once it has a connection. */
export type LateQuery = (
  text: string,
  values: PostgresValue[] | LateValues,
  signal: AbortSignal,
) => Promise<readonly PostgresRow[]>;

/** How statements reach the server. */
export interface Pool {
  readonly query: PostgresQuery;
  /** For renewals, which must not wait behind other statements. */
  readonly urgentQuery: PostgresQuery;
  /** Replaces both, in a pool that lends connections. */
  readonly lateQuery?: LateQuery;
  /** Begins to give hints, where it can. */
  listen(): void;
  close(): Promise<void>;
}

/** The settings of a store on PostgreSQL. */
export interface PostgresSettings extends ServerSettings {
  readonly pool: Pool;
  readonly schema: string;
  /** Whether the user gave the schema. */
  readonly isNamed?: boolean;
  readonly pollMs: number;
  /** Gets settings of the server that put its data at risk. */
  readonly log?: LogOptions['log'];
}

/** A `read` ends on the server in any case. A `write` or `renewal` may wait there without a limit. */
export type StatementKind = 'read' | 'write' | 'renewal';

/** Runs a statement as part of a call. Rejects with the error of the driver. */
export type Send = (text: string, values?: LateValues) => Promise<readonly PostgresRow[]>;

/** The pauses after the server gave up a statement because of others. */
const COLLISIONS = { backoffMs: 2, maxBackoffMs: 50 };

/** Shares of the time of a call. The server ends a wait for a lock after the first, so a statement is stuck after the second. */
const [LOCK_SHARE, STUCK_SHARE] = [0.8, 0.9];

/** The longest `lock_timeout`, in milliseconds. */
const MAX_MS = 2 ** 31 - 1;

/** What `lock_timeout` does not end: waiting for a standby, for the disk, or for a table while the statement is planned. */
const STUCK = `SELECT wait_event FROM pg_stat_activity
  WHERE datname = current_database() AND state = 'active' AND query ~ $1 AND wait_event ~* '^(SyncRep|WAL|relation)'
    AND query_start < clock_timestamp() - $2::text::interval LIMIT 1`;

/**
 * The calls of a store, and what they leave on the server. A statement goes on there when its connection is closed, and cancelling it is
 * not safe: a commit that waits for a standby would become visible, and be lost in a failover. So the server limits waits for locks, and no
 * further write is sent while one is stuck in another way.
 */
export class Statements {
  /** The `lock_timeout` of statements, in milliseconds. */
  readonly lockTimeoutMs: number;
  readonly calls: EngineCalls;
  readonly #settings: PostgresSettings;
  /** Whether a call was given up since the server was last asked for stuck statements. */
  #mayBeStuck = false;

  constructor(settings: PostgresSettings) {
    const { clock, callTimeoutMs: timeoutMs } = settings;
    this.#settings = settings;
    this.calls = new EngineCalls({ engine: 'PostgreSQL', clock, timeoutMs });
    this.lockTimeoutMs = Math.min(Math.ceil(timeoutMs * LOCK_SHARE), MAX_MS);
  }

  /** Makes one call of some statements. @throws QuorateError as of `CoordinationStore` */
  run<Result>(
    kind: StatementKind,
    signal: AbortSignal | undefined,
    work: (send: Send) => Promise<Result>,
  ): Promise<Result> {
    return this.calls.run(signal, (until) => this.runWithin(kind, until, work));
  }

  /** As `run`, on behalf of calls that are already open. */
  async runWithin<Result>(
    kind: StatementKind,
    until: AbortSignal,
    work: (send: Send) => Promise<Result>,
  ): Promise<Result> {
    const { clock, random, pool } = this.#settings;
    const query = kind === 'renewal' ? pool.urgentQuery : pool.query;
    const send: Send = (text, values = () => []) => {
      const attempt = async (): Promise<readonly PostgresRow[]> =>
        pool.lateQuery?.(text, values, until) ?? query(text, values(), until);
      return retryTemporary({ ...COLLISIONS, clock, random, signal: until }, attempt, isCollision);
    };
    const unwatch = onAbort(until, () => void (this.#mayBeStuck = true));
    try {
      if (kind !== 'read' && this.#mayBeStuck) await this.#requireFlowing(send);
      return await work(send);
    } catch (error) {
      throw postgresError(error);
    } finally {
      unwatch();
    }
  }

  /** Asks for stuck statements, also those of other processes: each that starts would add one. Resolves with what one waits for, or `null`. */
  async findStuck(send: Send): Promise<string | null> {
    const { schema, callTimeoutMs } = this.#settings;
    const age = `${Math.min(Math.ceil(callTimeoutMs * STUCK_SHARE), MAX_MS)} ms`;
    const event = (await ifAllowed(send(STUCK, () => [`"${schema}"[.][a-z]`, age])))?.['wait_event'];
    this.#mayBeStuck = typeof event === 'string';
    return typeof event === 'string' ? event : null;
  }

  async #requireFlowing(send: Send): Promise<void> {
    const event = await this.findStuck(send);
    if (event === null) return;
    const remedy = event === 'SyncRep' ? 'bring back the synchronous standby' : 'look at pg_stat_activity';
    throw new QuorateError('unavailable', `PostgreSQL: an earlier write still waits for ${event}; ${remedy}`);
  }

  /** Rejects calls under way and later ones, and ends the connections. */
  async close(): Promise<void> {
    this.calls.close();
    await this.#settings.pool.close();
  }
}

/** The first row of a view that operators may hide. */
export async function ifAllowed(asking: Promise<readonly PostgresRow[]>): Promise<PostgresRow | undefined> {
  const sorted = asking.catch((error: unknown) => Promise.reject(postgresError(error)));
  return (await unlessRefused('unauthorized', sorted))?.[0];
}
