/**
 * Limits how many connections of the application's pool the engines (the library's SQL backends) may hold, and cleans
 * up after aborted calls. Each connection occupies a slot, whose tag is added to its statements so that they can be
 * found and killed on the server. `database.through(connect)` is a copy of the database that gets its connections from
 * `connect`.
 */
import { isQuorateError } from '../../core/errors.ts';
import { systemRandomId } from '../../core/system.ts';
import {
  backOffMs,
  sleepInBackground,
  unlessAborted,
  waitAtMost,
  withAnySignal,
  withTimeout,
  type WaitLimit,
  Slots,
} from '../../core/waiting/index.ts';
import { isMaintenance } from '../client/engine-calls.ts';
import type { Database, SqlConnection } from './database.ts';
import { killStatement } from './kill-statement.ts';
import { LeasedConnection } from './leased-connection.ts';
import { knownPoolOf, type Connect, type KnownPool } from './pools.ts';

/** The grace period before an aborted call loses its connection. */
const GRACE_MS = 250;
/**
 * The grace period for a renewal, which is a call that keeps a session's lease alive. It is longer, because a late
 * renewal is still useful.
 */
const RENEWAL_GRACE_MS = 2000;

/** How long a call without a signal may hold a connection. */
const MAX_HOLD_MS = 30_000;

/** How long a renewal waits for the pool before it also opens a connection outside the pool. */
const RENEWAL_POOL_WAIT_MS = 100;
/**
 * How long any other call waits for the pool before it also connects outside the pool. This prevents a deadlock in
 * which transactions hold all pooled connections while they wait for that call.
 */
const CALL_POOL_WAIT_MS = 250;

/** How long to wait for a connection on which to kill a statement. */
const CONNECT_TIMEOUT_MS = 5000;
/** The timeout of one attempt to kill a statement. */
const KILL_TIMEOUT_MS = 1000;
/** How many connections to try for a kill. After a failover, every idle connection in the pool may be unresponsive. */
const MAX_KILL_ATTEMPTS = 20;

/** The backoff between checks that a killed statement has stopped. */
const CHECK_BACKOFF = { backoffMs: 50, maxBackoffMs: 1000 };

/**
 * Returns the database to use for one engine call. All engines together are limited to a share of the pool. When the
 * signal aborts, the call loses its connection and its statement is killed on the server. A pool from an unknown driver
 * is used directly.
 *
 * @param signal - marked with `markAsMaintenance` for a renewal, which load must not starve
 */
export function scopeToCall(database: Database, signal?: AbortSignal): Database {
  const pool = knownPoolOf(database);
  if (pool === undefined) return database;
  const { inPool, extra } = (pool.shares ??= {
    inPool: new PoolShare(database, pool),
    extra: pool.connectExtra && new PoolShare(database, { share: 1, connect: pool.connectExtra }),
  });
  if (extra === undefined || !isMaintenance(signal)) return database.through(() => inPool.acquire(signal));
  return database.through(() => inPool.acquireWithFallback(extra, signal));
}

/**
 * Returns a copy of the database with its own quota of `share` pool connections, so that its calls do not compete for
 * the engines' quota.
 */
export function withSeparateShare(database: Database, share: number): Database {
  const pool = knownPoolOf(database);
  if (pool === undefined) return database;
  const separateShare = new PoolShare(database, { ...pool, share });
  return database.through(() => separateShare.acquire(undefined));
}

/** Resolves when all statements aborted so far have stopped running on the server. */
export async function drainStatements(database: Database): Promise<void> {
  const share = knownPoolOf(database)?.shares?.inPool;
  if (share) await Promise.all(share.pendingReleases);
}

interface Slot {
  readonly lease: LeasedConnection;
  readonly tag: string;
  readonly released: Promise<true>;
}

/**
 * A quota of a pool's connections. An aborted call keeps its slot until its statement has stopped on the server.
 * Renewals go first, so that load cannot make sessions expire. With three or more slots, one is reserved for them.
 */
export class PoolShare {
  /** One promise per acquired connection, which resolves when its slot is freed. */
  readonly pendingReleases = new Set<Promise<unknown>>();
  readonly #database: Database;
  readonly #slots: Slots;
  readonly #pool: KnownPool;
  /**
   * Limits ordinary calls to one connection outside the pool. Session renewals have their own outside connection, so
   * that a slow call cannot delay them.
   */
  readonly #overflow = new Slots(1);
  /**
   * The tags of freed slots. No other slot has the same tag, in any process. They are reused, so that the server sees few
   * distinct statement texts.
   */
  readonly #freeTags: string[] = [];
  /** How many kills hold back all calls except renewals. */
  #pauseCount = 0;

  constructor(database: Database, pool: KnownPool) {
    this.#database = database;
    this.#slots = new Slots(pool.share);
    this.#pool = pool;
    this.#pause(0);
  }

  /** Adds to the number of pauses, and sets the limits to match. */
  #pause(change: number): void {
    const { share } = this.#pool;
    this.#pauseCount += change;
    this.#slots.resize(this.#pauseCount > 0 ? 0 : share > 2 ? share - 1 : share, share);
  }

  #free(tag: string): void {
    this.#freeTags.push(tag);
    this.#slots.release();
  }

  /**
   * Waits for a free slot, then takes a connection, which is revoked if `signal` aborts.
   *
   * @param waitSignal - aborts only the wait for a connection
   */
  async acquire(signal: AbortSignal | undefined, waitSignal = signal): Promise<SqlConnection> {
    await this.#slots.acquire(waitSignal, isMaintenance(signal));
    const tag = this.#freeTags.pop() ?? `quorate ${systemRandomId()}`;
    const connect = (until: AbortSignal): Promise<SqlConnection> =>
      isMaintenance(signal) ? this.#connectUnlessAborted(until) : this.#connectOrOverflow(until);
    const connecting =
      waitSignal === undefined
        ? withTimeout({ ...this.#waitLimit(MAX_HOLD_MS), what: 'the pool' }, connect)
        : connect(waitSignal);
    const connection = await connecting.catch((error: unknown) => {
      this.#free(tag);
      throw error;
    });
    const { promise: released, resolve } = Promise.withResolvers<true>();
    const onRelease = (): void => resolve(true);
    const lease = new LeasedConnection(connection, { dialect: this.#database.dialect, tag, onRelease });
    const slotFreed: Promise<unknown> = this.#freeSlotWhenDone({ lease, tag, released }, signal).then(() =>
      this.pendingReleases.delete(slotFreed),
    );
    this.pendingReleases.add(slotFreed);
    return { lease, query: lease.query, release: (isBroken) => ((lease.isBroken ||= isBroken), lease.release()) };
  }

  /** Like `acquire`, but also tries `fallback` after a short delay, and uses whichever connection arrives first. */
  acquireWithFallback(fallback: PoolShare, signal: AbortSignal | undefined): Promise<SqlConnection> {
    const raceWon = new AbortController();
    return withAnySignal([signal, raceWon.signal], async (waitSignal) => {
      const primary = this.acquire(signal, waitSignal);
      const earlyLease = await waitAtMost(this.#waitLimit(RENEWAL_POOL_WAIT_MS), primary);
      if (earlyLease !== undefined) return earlyLease;
      const attempts = [primary, fallback.acquire(signal, waitSignal)];
      const first = await Promise.any(attempts).catch(() => primary);
      raceWon.abort();
      return releaseOthers(attempts, first);
    });
  }

  /** Connects outside the pool if the pool has no free connection, even though this share has a free slot. */
  async #connectOrOverflow(signal: AbortSignal): Promise<SqlConnection> {
    const { connectExtra } = this.#pool;
    const pooled = this.#connectUnlessAborted(signal);
    if (connectExtra === undefined) return pooled;
    const earlyConnection = await waitAtMost(this.#waitLimit(CALL_POOL_WAIT_MS), pooled);
    if (earlyConnection !== undefined) return earlyConnection;
    const poolSettled = new AbortController();
    const abort = (): void => poolSettled.abort();
    pooled.then(abort, abort);
    const attempts = [pooled, this.#connectOutside(connectExtra, poolSettled.signal)];
    return releaseOthers(attempts, await Promise.any(attempts).catch(() => pooled));
  }

  async #connectOutside(connect: Connect, signal: AbortSignal): Promise<SqlConnection> {
    await this.#overflow.acquire(signal);
    // The slot stays taken until the attempt ends, so that attempts do not pile up on a slow server.
    const connectInSlot = async (): Promise<SqlConnection> => {
      const connection = await this.#connectWithin(CONNECT_TIMEOUT_MS, connect).catch((error: unknown) => {
        this.#overflow.release();
        throw error;
      });
      return { ...connection, release: (isBroken) => (this.#overflow.release(), connection.release(isBroken)) };
    };
    return this.#connectUnlessAborted(signal, connectInSlot);
  }

  /** Frees the slot once the connection is released or revoked. Never rejects. */
  async #freeSlotWhenDone(slot: Slot, signal: AbortSignal | undefined): Promise<void> {
    const { tag } = slot;
    if (await this.#isReleasedInTime(slot, signal)) return this.#free(tag);
    const revoking = this.#revoke(slot, isMaintenance(signal) ? RENEWAL_GRACE_MS : GRACE_MS);
    // A call that timed out will be retried. Hold back new calls until its statement is killed, so that the retry
    // cannot run ahead of that statement or get another unresponsive connection.
    const willRetry = isQuorateError(signal?.reason, 'timeout') && !isMaintenance(signal);
    if (willRetry) this.#pause(1);
    try {
      let isRunning = await revoking.finally(() => willRetry && this.#pause(-1));
      for (let checks = 1; isRunning; checks++) {
        await sleepInBackground(this.#database.clock, backOffMs(CHECK_BACKOFF, checks));
        isRunning = await this.#killOnServer(tag);
      }
    } catch {
      // Give up on the kill: the server is unavailable (regular calls report that), or does not let us list its
      // sessions.
    }
    this.#slots.release(); // the tag is not reused, because a statement with it may still be running
  }

  async #isReleasedInTime({ lease, released }: Slot, signal: AbortSignal | undefined): Promise<boolean> {
    if (signal !== undefined) return unlessAborted(released, signal).catch(() => false);
    return (await waitAtMost(this.#waitLimit(MAX_HOLD_MS), released)) ?? (lease.hasRunDdl && released);
  }

  /** Revokes the connection after the grace period. Resolves with whether the statement may still be running. */
  async #revoke({ lease, tag, released }: Slot, graceMs: number): Promise<boolean> {
    if (await waitAtMost(this.#waitLimit(graceMs), released)) return false;
    lease.revoke();
    lease.release();
    return this.#killOnServer(tag);
  }

  /** Kills the tagged statement, and closes any unresponsive connections found along the way. */
  async #killOnServer(tag: string): Promise<boolean> {
    for (let attempt = 0; attempt < MAX_KILL_ATTEMPTS; attempt++) {
      // Fall back to a connection outside the pool, since the application may have exhausted or closed the pool.
      const connection = await this.#connectWithin(CONNECT_TIMEOUT_MS).catch(() =>
        this.#connectWithin(CONNECT_TIMEOUT_MS, this.#pool.connectExtra),
      );
      let isRunning: boolean | undefined;
      try {
        isRunning = await waitAtMost(
          this.#waitLimit(KILL_TIMEOUT_MS),
          killStatement(this.#database.dialect, connection, tag),
        );
      } finally {
        connection.release(isRunning === undefined);
      }
      if (isRunning !== undefined) return isRunning;
    }
    return false;
  }

  #connectWithin(timeoutMs: number, connect?: Connect): Promise<SqlConnection> {
    return withTimeout({ ...this.#waitLimit(timeoutMs), what: 'the pool' }, (signal) =>
      this.#connectUnlessAborted(signal, connect),
    );
  }

  #connectUnlessAborted(signal: AbortSignal, connect = this.#pool.connect): Promise<SqlConnection> {
    const connecting = connect();
    return unlessAborted(connecting, signal).catch((error: unknown) => {
      connecting.then((late) => late.release(false)).catch(() => {}); // the caller already gets an error
      throw error;
    });
  }

  #waitLimit(timeoutMs: number): WaitLimit {
    return { clock: this.#database.clock, timeoutMs, letsProcessExit: true };
  }
}

/** Returns `first`. Releases the connections of slower attempts if they still arrive, and ignores their abort errors. */
function releaseOthers(attempts: readonly Promise<SqlConnection>[], first: SqlConnection): SqlConnection {
  for (const attempt of attempts) attempt.then((late) => late === first || late.release(false)).catch(() => {});
  return first;
}
