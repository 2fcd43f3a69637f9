/**
 * Lets a prepared XA branch on MariaDB or MySQL keep its connection for a short time, so that it can usually be
 * committed on that same connection.
 */
import { onDeadline, sleepInBackground, holdProcessUntil } from '../../../core/waiting/index.ts';
import type { Database, TransactionBounds } from '../../../engines/sql/database.ts';
import { poolStateOf } from '../../../engines/sql/pools.ts';
import type { Query } from '../../../engines/sql/query.ts';

/**
 * How long a connection stays pinned to its prepared branch. Meanwhile no other connection can end the branch, and
 * callers may be waiting for the pool.
 */
export const PIN_MS = 100;

/** How long pinning is disabled after a pin has timed out, which suggests slow steps or an exhausted pool. */
export const COOLDOWN_MS = 1000;

/**
 * The delay between closing a branch's connection and ending the branch. MariaDB loses a branch that is ended while it
 * cleans up the connection.
 */
export const CLOSING_MS = 20;

interface PinnedConnection {
  readonly query: Query;
  /** `isEnded` says whether the branch is gone, so that the connection can be used again. */
  readonly release: (branch: { readonly isEnded: boolean }) => void;
  readonly cancelTimer: () => void;
}

/**
 * The functions that control a branch's transaction. `begin` starts it, `end` prepares it (it does not commit), and
 * `undo` rolls it back.
 */
export interface BranchBounds extends TransactionBounds {
  /** Restores the connection settings that `begin` changed. */
  readonly restore?: (query: Query) => Promise<unknown>;
}

/**
 * Keeps a few connections checked out (pinned) between XA PREPARE and the decision. In MariaDB and MySQL, a connection
 * with a prepared branch is unusable until it ends that branch, so it would otherwise have to be closed. Most decisions
 * arrive soon, so pinning saves a reconnect.
 */
export class PinnedConnections {
  readonly #database: Database;
  readonly #pinned = new Map<string, PinnedConnection>();
  readonly #closing = new Map<string, Promise<void>>();
  #cooldownUntil = -Infinity;

  private constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the instance that all branches of a database share. */
  static of(database: Database): PinnedConnections {
    return (poolStateOf(database).pinnedConnections ??= new PinnedConnections(database)) as PinnedConnections;
  }

  /**
   * Does the work of a branch, and prepares it.
   *
   * @param limit - the maximum number of pinned connections, beyond which the connection is closed at once
   */
  prepare<Result>(
    key: string,
    bounds: BranchBounds,
    limit: number,
    work: (query: Query) => Promise<Result>,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      let result: Result;
      let isReusable = false;
      const end = async (query: Query): Promise<void> => {
        await bounds.end(query);
        if (this.#pinned.size >= limit || this.#database.clock.now() < this.#cooldownUntil)
          return this.#markClosing(key);
        const released = this.#pin(key, query);
        resolve(result);
        if (!(await released)) return;
        await bounds.restore?.(query);
        isReusable = true;
      };
      const pinningBounds = {
        ...bounds,
        end,
        get closes() {
          return !isReusable;
        },
      };
      const done = this.#database.transaction(async (query) => void (result = await work(query)), pinningBounds);
      done.then(() => resolve(result), reject);
    });
  }

  /** Holds the connection for up to `PIN_MS`. Resolves with whether the branch ended on it in that time. */
  #pin(key: string, query: Query): Promise<boolean> {
    return new Promise((resolve) => {
      const release = ({ isEnded }: { readonly isEnded: boolean }): void => {
        if (!isEnded) this.#markClosing(key);
        resolve(isEnded);
      };
      const { clock } = this.#database;
      const cancelTimer = onDeadline(clock, PIN_MS, () => {
        this.#cooldownUntil = clock.now() + COOLDOWN_MS;
        this.#take(key)?.release({ isEnded: false });
      });
      // Release any connection still pinned by an earlier attempt, whose branch was ended elsewhere.
      this.#take(key)?.release({ isEnded: false });
      this.#pinned.set(key, { query, release, cancelTimer });
    });
  }

  #take(key: string): PinnedConnection | undefined {
    const pinned = this.#pinned.get(key);
    this.#pinned.delete(key);
    pinned?.cancelTimer();
    return pinned;
  }

  #markClosing(key: string): void {
    const closed = sleepInBackground(this.#database.clock, CLOSING_MS).then(() => void this.#closing.delete(key));
    this.#closing.set(key, closed);
  }

  /**
   * Ends a branch on its pinned connection, if it has one.
   *
   * @returns whether the branch has ended. If not, another connection may now try
   */
  async end(key: string, end: (query: Query) => Promise<boolean>): Promise<boolean> {
    const pinned = this.#take(key);
    const isEnded = pinned !== undefined && (await end(pinned.query).catch(() => false));
    pinned?.release({ isEnded });
    const closing = this.#closing.get(key);
    if (closing !== undefined) await holdProcessUntil(this.#database.clock, closing);
    return isEnded;
  }
}
