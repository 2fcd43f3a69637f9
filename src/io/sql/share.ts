import { isQuorateError } from '../../base/core/errors.js';
import {
  backOffMs,
  pauseInBackground,
  unlessAborted,
  waitAtMost,
  withAnySignal,
  withLimit,
  type Limit,
} from '../../base/waiting/index.js';
import { isUpkeep } from '../client/engine-calls.js';
import type { Database, SqlConnection } from './database.js';
import { endStatement } from './end-statement.js';
import { Loan } from './loan.js';
import { knownPoolOf, type Connect, type KnownPool } from './pools.js';
import { Slots } from './slots.js';

/**
 * The grace period before an aborted call loses its connection. Renewals get longer, since a late renewal is still
 * useful.
 */
const GRACE_MS = 250;
const RENEWAL_GRACE_MS = 2000;

/** How long a call without a signal may hold a connection. */
const UNWATCHED_MS = 30_000;

/** How long a renewal waits for the pool before it also opens a connection outside the pool. */
const STARVED_MS = 100;

/** Limits for killing a statement. After a failover, every idle connection in the pool may be unresponsive. */
const CONNECT_MS = 5000;
const SILENT_MS = 1000;
const MAX_SILENT = 20;

/** The backoff between checks that a killed statement has stopped. */
const CHECKS = { backoffMs: 50, maxBackoffMs: 1000 };

const shares = new WeakMap<KnownPool, { readonly inPool: Share; readonly extra: Share | undefined }>();

/**
 * Returns the database to use for one engine call. All engines together are limited to a share of the pool. When the
 * signal aborts, the call loses its connection and its statement is killed on the server. A pool from an unknown driver
 * is used directly.
 *
 * @param signal - marked with `markAsMaintenance` for a renewal, which load must not starve
 */
export function forCall(database: Database, signal?: AbortSignal): Database {
  const pool = knownPoolOf(database);
  if (pool === undefined) return database;
  if (!shares.has(pool)) {
    const extra = pool.connectExtra && new Share(database, { share: 1, connect: pool.connectExtra });
    shares.set(pool, { inPool: new Share(database, pool), extra });
  }
  const { inPool, extra } = shares.get(pool)!;
  if (extra === undefined || !isUpkeep(signal)) return database.through(() => inPool.lend(signal));
  return database.through(() => inPool.lendOr(extra, signal));
}

/** The database with a separate share of its pool, so that its users and the engines never wait for each other. */
export function besideEngines(database: Database, share: number): Database {
  const pool = knownPoolOf(database);
  if (pool === undefined) return database;
  const own = new Share(database, { ...pool, share });
  return database.through(() => own.lend(undefined));
}

/** Resolves when all statements aborted so far have stopped running on the server. */
export async function untilEnded(database: Database): Promise<void> {
  const pool = knownPoolOf(database);
  const share = pool && shares.get(pool)?.inPool;
  if (share) await Promise.all(share.watches);
}

/** A quota of a pool's connections. An aborted call keeps its slot until its statement has stopped on the server. */
class Share {
  /** One promise per acquired connection, which resolves when its slot is freed. */
  readonly watches = new Set<Promise<unknown>>();
  readonly #database: Database;
  readonly #slots: Slots;
  readonly #pool: KnownPool;

  constructor(database: Database, pool: KnownPool) {
    this.#database = database;
    this.#slots = new Slots(pool.share);
    this.#pool = pool;
  }

  /** @param waitSignal - aborts only the wait for a connection */
  async lend(signal: AbortSignal | undefined, waiting = signal): Promise<Loan> {
    const tag = await this.#slots.take(waiting, isUpkeep(signal));
    const connecting = waiting === undefined ? this.#connectWithin(UNWATCHED_MS) : this.#connectUnless(waiting);
    const connection = await connecting.catch((error: unknown) => {
      this.#slots.free(tag);
      throw error;
    });
    const loan = new Loan(connection, this.#database.dialect, tag);
    const watch: Promise<unknown> = this.#watch(loan, tag, signal).then(() => this.watches.delete(watch));
    this.watches.add(watch);
    return loan;
  }

  /** Like `acquire`, but also tries `fallback` after a short delay, and uses whichever connection arrives first. */
  lendOr(other: Share, signal: AbortSignal | undefined): Promise<Loan> {
    const served = new AbortController();
    return withAnySignal([signal, served.signal], async (waiting) => {
      const own = this.lend(signal, waiting);
      const prompt = await waitAtMost(this.#limit(STARVED_MS), own);
      if (prompt !== undefined) return prompt;
      const both = [own, other.lend(signal, waiting)];
      const first = await Promise.any(both).catch(() => own);
      served.abort();
      for (const lending of both) lending.then((loan) => loan === first || loan.release(false)).catch(() => {}); // the losing attempt was aborted
      return first;
    });
  }

  /** Frees the slot once the connection is released or revoked. Never rejects. */
  async #watch(loan: Loan, tag: string, signal: AbortSignal | undefined): Promise<void> {
    if (await this.#endsInTime(loan, signal)) return this.#slots.free(tag);
    const taking = this.#takeAway(loan, tag, isUpkeep(signal) ? RENEWAL_GRACE_MS : GRACE_MS);
    // A retry must not overtake the first attempt, or pick up the next unresponsive connection.
    const isRepeated = isQuorateError(signal?.reason, 'timeout') && !isUpkeep(signal);
    try {
      let isThere = await (isRepeated ? this.#slots.pauseFor(taking) : taking);
      for (let checks = 1; isThere; checks++) {
        await pauseInBackground(this.#database.clock, backOffMs(CHECKS, checks));
        isThere = await this.#endOnServer(tag);
      }
    } catch {
      // The server is unavailable, which regular calls report, or it hides its sessions.
    }
    this.#slots.free();
  }

  async #endsInTime(loan: Loan, signal: AbortSignal | undefined): Promise<boolean> {
    if (signal !== undefined) return unlessAborted(loan.ended, signal).catch(() => false);
    return (await waitAtMost(this.#limit(UNWATCHED_MS), loan.ended)) ?? (loan.isCreating && loan.ended);
  }

  /** Revokes the connection after the grace period. Resolves with whether the statement may still be running. */
  async #takeAway(loan: Loan, tag: string, graceMs: number): Promise<boolean> {
    if (await waitAtMost(this.#limit(graceMs), loan.ended)) return false;
    loan.release(true);
    return this.#endOnServer(tag);
  }

  /** Kills the tagged statement, and closes any unresponsive connections found along the way. */
  async #endOnServer(tag: string): Promise<boolean> {
    for (let silent = 0; silent < MAX_SILENT; silent++) {
      // The application may hold the whole pool, or have closed it.
      const connection = await this.#connectWithin(CONNECT_MS).catch(() =>
        this.#connectWithin(CONNECT_MS, this.#pool.connectExtra),
      );
      let isThere: boolean | undefined;
      try {
        isThere = await waitAtMost(this.#limit(SILENT_MS), endStatement(this.#database.dialect, connection, tag));
      } finally {
        connection.release(isThere === undefined);
      }
      if (isThere !== undefined) return isThere;
    }
    return false;
  }

  #connectWithin(timeoutMs: number, connect?: Connect): Promise<SqlConnection> {
    return withLimit({ ...this.#limit(timeoutMs), what: 'the pool' }, (signal) => this.#connectUnless(signal, connect));
  }

  #connectUnless(signal: AbortSignal, connect = this.#pool.connect): Promise<SqlConnection> {
    const connecting = connect();
    return unlessAborted(connecting, signal).catch((error: unknown) => {
      connecting.then((late) => late.release(false)).catch(() => {}); // the caller already gets an error
      throw error;
    });
  }

  #limit(timeoutMs: number): Limit {
    return { clock: this.#database.clock, timeoutMs, letsProcessEnd: true };
  }
}
