/**
 * `Database` runs transactions on any SQL driver, and retries them after conflicts. A transaction is not retried if one
 * of the user's statements has already committed part of it.
 */
import type { Clock } from '../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { type LogOptions, Reporter, type Warner } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import { retryTemporary, waitAtMost } from '../../core/waiting/index.ts';
import { classifySqlError, preparedFaultOf } from './errors.ts';
import { LeasedConnection, databaseUnavailable } from './leased-connection.ts';
import { knownPoolOf } from './pools.ts';
import { hasCommitted, type DriverQuery, type Query } from './query.ts';
import { retryWhileBusy, untilOwnTurn } from './sqlite-turns.ts';
import { StatementQueue } from './statement-queue.ts';
import { StatementWatch } from './statement-watch.ts';
import { Statements } from './statements.ts';
import { tlsRemedyFor } from './url-tls.ts';

/** The databases whose SQL this package knows. MariaDB counts as `mysql`. */
export type SqlDialect = 'postgres' | 'mysql' | 'sqlite';

/** A connection reserved for one transaction. */
export interface SqlConnection {
  readonly query: DriverQuery;
  /** The driver's own connection object, which `connectionOf` gives to ORMs. @defaultValue none */
  readonly driver?: unknown;
  /** Returns the id that the server or a pooler gave to the session. @internal */
  readonly sessionId?: () => unknown;
  /** Set if the connection is leased already, by a pool share that may take it back. @internal */
  readonly lease?: LeasedConnection;
  /**
   * Returns the connection to the pool.
   *
   * @param isBroken - `true` if the connection must not be reused
   */
  readonly release: (isBroken: boolean) => unknown;
}

/** Options of {@link Database}. */
export interface DatabaseOptions {
  readonly dialect: SqlDialect;
  /** Acquires a connection from a pool. */
  readonly connect: () => SqlConnection | Promise<SqlConnection>;
  /**
   * How many times to retry a transaction that the database rolled back because of a conflict: a deadlock, a lock timeout
   * (also of `NOWAIT`), or rows that another transaction changed.
   *
   * @defaultValue 10
   */
  readonly maxRetries?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Random numbers for the jitter between retries. @defaultValue `systemRandom` */
  readonly random?: () => number;
}

/** The backoff between attempts of a transaction. */
const BACK_OFF = { backoffMs: 8, maxBackoffMs: 750 };

/** Longer than the two minutes for which PgBouncer lets a BEGIN wait in its queue by default. */
const BEGIN_TIMEOUT_MS = 150_000;

/** The options that all databases share. */
export const SHARED_OPTION_KEYS = 'maxRetries clock random';
const OPTION_KEYS = `dialect connect ${SHARED_OPTION_KEYS}` as const;

/** How a transaction begins and ends. */
export interface TransactionBounds {
  /** Begins the transaction. If it fails, no transaction was begun. */
  readonly begin: (query: Query) => Promise<unknown>;
  /** Makes the transaction durable, as COMMIT does. */
  readonly end: (query: Query) => Promise<unknown>;
  /**
   * Rolls the transaction back. Also called if the database has already rolled back; this function may fail in that
   * case.
   */
  readonly undo: (query: Query) => Promise<unknown>;
  /**
   * Whether to close the connection after the transaction instead of reusing it. This field is read when the
   * transaction has ended.
   *
   * @defaultValue `false`
   */
  readonly closes?: boolean;
  /**
   * What happens if a statement of the work, such as COMMIT, ends the transaction. With `true` the work fails with
   * `transaction-over`. With `false` there is a warning, and `begin` runs again for the remaining statements.
   *
   * @defaultValue `false`
   */
  readonly indivisible?: boolean;
}

/** Returns the begin, commit and rollback steps of a transaction that starts with the given statement. */
export const localBounds = (begin: string): TransactionBounds => ({
  begin: (query) => query(begin),
  end: (query) => query('COMMIT'),
  undo: (query) => query('ROLLBACK'),
});

const LOCAL_BOUNDS: Readonly<Record<SqlDialect, TransactionBounds>> = {
  postgres: localBounds('BEGIN'),
  mysql: localBounds('START TRANSACTION'),
  // Take the write lock up front. With a plain BEGIN, a transaction that reads and then writes would fail without
  // waiting if another connection is writing.
  sqlite: localBounds('BEGIN IMMEDIATE'),
};

/**
 * Runs transactions on connections of any driver. `postgresDatabase`, `mysqlDatabase` and `sqliteDatabase` create one
 * from a pool.
 */
export class Database {
  readonly dialect: SqlDialect;
  readonly clock: Clock;
  /** The logging options of the app that opened this database, if any. @internal */
  ownerLogging: LogOptions = {};
  /**
   * The prefix of our table names if the app's URL names a schema. Needed because a pooler may drop the search path.
   *
   * @internal
   */
  qualifier = '';
  /**
   * The timeout for BEGIN. The default is `BEGIN_TIMEOUT_MS` for pools of known drivers, and none otherwise. @internal
   */
  beginTimeoutMs: number | undefined;
  /** Whether callers get their connections in a new turn of the event loop. Set by `withOwnTurns`. @internal */
  needsOwnTurn: boolean | undefined;
  /** Replaces `reserve` for callers that must wait for the user's transaction. Set by `betweenUserStatements`. @internal */
  takeTurn: (() => Promise<SqlConnection>) | undefined;
  /** Whether SQLite's own wait for a locked file is too short, so that `connection` must wait. @internal */
  retriesBusy = false;
  /** Records the driver's pool that this database was created from. Set by `registerPool`. @internal */
  declare readonly poolOrigin?: { readonly pool: object; readonly database: Database };
  /** The running relays of this process, each with its table and the name of its destination. @internal */
  declare localRelays?: Set<{ readonly table: string; readonly target: { readonly name: string } }>;
  readonly #connect: DatabaseOptions['connect'];
  readonly #maxRetries: number;
  readonly #random: () => number;
  #openTransaction: Query | undefined;
  #warner: Warner | undefined;

  /** @throws InvalidOptionError */
  constructor(options: DatabaseOptions) {
    const { dialect, connect, maxRetries = 10, clock = systemClock, random = systemRandom } = options;
    checkOptionKeys('Database', options, OPTION_KEYS);
    this.dialect = dialect;
    this.#connect = connect;
    this.#maxRetries = checkNumber('maxRetries', maxRetries, { min: 0, integer: true });
    this.clock = clock;
    this.#random = random;
  }

  /** @internal */
  get warner(): Warner {
    return (this.#warner ??= new Reporter(this.ownerLogging));
  }

  /** The transaction that is open on SQLite, which has one at a time. @internal */
  get openTransaction(): Query | undefined {
    return this.#openTransaction;
  }

  /**
   * Runs `work` in a transaction, and rolls back if it throws. If the database aborts the transaction because of a
   * conflict with another one, `work` runs again, so it should do nothing but queries. Keeps the process alive between
   * attempts.
   *
   * Statements run one after another. Once an error has ended the transaction, further statements are rejected, and
   * this call fails or retries even if `work` caught the error.
   *
   * @param bounds - how to begin and end the transaction. Pass it for a transaction that does not end with COMMIT, such
   * as a prepared transaction
   * @throws whatever `work` throws
   * @throws QuorateError with code `commit-unknown` and outcome `unknown`: the connection ended before the answer to
   * COMMIT
   * @throws QuorateError with code `database-unavailable`: there is no connection, or it was lost before the commit;
   * nothing was changed
   */
  async transaction<Result>(
    work: (query: Query) => Result | Promise<Result>,
    bounds: TransactionBounds = LOCAL_BOUNDS[this.dialect],
  ): Promise<Result> {
    let statements: Statements | undefined;
    const attempt = (): Promise<Result> =>
      this.#withConnection(async (connection) => {
        try {
          await this.#begin(connection, bounds);
          statements = new Statements(connection, this, bounds);
          if (this.dialect === 'sqlite') this.#openTransaction = statements.run;
          return await completeTransaction(statements, connection.query, work, bounds);
        } catch (error) {
          throw statements?.isPartlyCommitted === true ? withUnknownOutcome(error, { staysRefusal: true }) : error;
        } finally {
          if (this.#openTransaction === statements?.run) this.#openTransaction = undefined;
          if (bounds.closes === true) connection.isBroken = true;
        }
      });
    return this.retryConflicts(attempt, () => statements?.isPartlyCommitted !== true);
  }

  /**
   * Retries an attempt that failed because of a conflict with another transaction, up to `maxRetries` times.
   *
   * @internal
   */
  retryConflicts<Result>(attempt: () => Promise<Result>, mayRepeat = (): boolean => true): Promise<Result> {
    const mayRetry = (error: unknown, failures: number): boolean =>
      failures <= this.#maxRetries && classifySqlError(error) === 'conflict' && mayRepeat();
    return retryTemporary({ ...BACK_OFF, clock: this.clock, random: this.#random }, attempt, mayRetry);
  }

  /**
   * Runs `work` on a dedicated connection, without a transaction. Its statements run one after another, and the call
   * ends only after the last one, unless `work` discards the connection. If `autocommit` is off in MariaDB or MySQL,
   * they are committed when `work` returns, and rolled back when `work` throws.
   *
   * @param work - runs statements with `query`; calling `discard` closes the connection afterwards instead of reusing
   * it
   * @throws whatever `work` throws
   * @throws QuorateError with code `database-unavailable` or `commit-unknown`, in the same cases as {@link transaction}.
   * The outcome is `unknown` once a statement that may write has been sent
   */
  connection<Result>(work: (query: Query, discard: () => void) => Promise<Result>): Promise<Result> {
    return this.#withConnection((connection) => {
      connection.autocommitDialect = this.dialect;
      const run = async (rawQuery: Query): Promise<Result> => {
        const queue = new StatementQueue();
        const send = this.retriesBusy ? retryWhileBusy(this, connection.driver, rawQuery) : rawQuery;
        let isReleased = false;
        const query: Query = (text, values = []) => {
          if (isReleased) return Promise.reject(releasedError());
          const parameters = [...values];
          return queue.add(() => send(text, parameters));
        };
        try {
          return await work(query, () => void (connection.isBroken = true));
        } finally {
          isReleased = true;
          // A queued statement must not run in the next caller's turn. Only a server's connection is really discarded.
          const isClosing = connection.isBroken && this.dialect !== 'sqlite';
          if (queue.pending.size > 0 && !isClosing) await Promise.allSettled(queue.pending);
        }
      };
      return this.dialect === 'mysql' ? runAndCommit(connection, run) : run(connection.query);
    });
  }

  /** As {@link connection}, for statements that touch no table, and so need no COMMIT after them. @internal */
  borrow<Result>(
    work: (query: Query, discard: () => void, leased: LeasedConnection) => Promise<Result>,
  ): Promise<Result> {
    return this.#withConnection((leased) => work(leased.query, () => void (leased.isBroken = true), leased));
  }

  /** Returns a copy of this database that gets its connections from `connect`. @internal */
  through(connect: DatabaseOptions['connect']): Database {
    const { dialect, clock } = this;
    const copy = new Database({ dialect, connect, clock, maxRetries: this.#maxRetries, random: this.#random });
    copy.ownerLogging = this.ownerLogging;
    copy.needsOwnTurn = false; // `connect` reserves its connections from this database
    return copy;
  }

  /**
   * Begins a transaction, with a timeout, because an idle connection may hang after a failover. A timeout is safe here:
   * unlike a user's statement, a plain BEGIN is slow only while it waits in the queue of a pooler such as PgBouncer.
   */
  #begin(connection: LeasedConnection, bounds: TransactionBounds): Promise<unknown> {
    const { clock, beginTimeoutMs: timeoutMs = knownPoolOf(this) && BEGIN_TIMEOUT_MS } = this;
    const beginning = bounds.begin(connection.query);
    if (timeoutMs === undefined || bounds !== LOCAL_BOUNDS[this.dialect]) return beginning;
    return waitAtMost({ clock, timeoutMs }, beginning).then((rows) => {
      if (rows !== undefined) return;
      connection.isBroken = true;
      throw databaseUnavailable(new Error(`BEGIN had no answer in ${timeoutMs} ms`));
    });
  }

  async #withConnection<Result>(work: (connection: LeasedConnection) => Promise<Result>): Promise<Result> {
    const connection = await (this.takeTurn?.() ?? this.reserve());
    const leased = connection.lease ?? new LeasedConnection(connection);
    const watch = knownPoolOf(this) && new StatementWatch(this, leased);
    try {
      return await work(leased);
    } finally {
      watch?.stop();
      await leased.release();
    }
  }

  /** Takes a connection, which the caller must release. @internal */
  async reserve(): Promise<SqlConnection> {
    try {
      const connection = await this.#connect();
      if (this.needsOwnTurn) await untilOwnTurn(this);
      return connection;
    } catch (error) {
      throw databaseUnavailable(error, this.dialect === 'postgres' ? tlsRemedyFor(error) : undefined);
    }
  }
}

/** The connection may now be in another caller's transaction. */
function releasedError(): QuorateError {
  const problem = 'a query was made after its connection was released';
  return new QuorateError('transaction-over', `${problem}; await each query inside the function that got it`);
}

/** Runs `work` in an open transaction, then commits or rolls back. */
async function completeTransaction<Result>(
  statements: Statements,
  query: Query,
  work: (query: Query) => Result | Promise<Result>,
  { end, undo }: TransactionBounds,
): Promise<Result> {
  try {
    const result = await work(statements.run);
    await statements.end();
    await end(query).catch((error: unknown) => {
      throw toCommitError(error);
    });
    for (const listener of statements.listeners) listener();
    return result;
  } catch (error) {
    const reason = await statements.abandon(error);
    await undo(query).catch(() => {}); // the database may have rolled back already, or the connection may be lost
    throw reason;
  }
}

/**
 * Runs `work` on a MariaDB or MySQL connection and then commits, because with `autocommit` off even a SELECT opens a
 * transaction. Skips the COMMIT if the server reports no open transaction.
 */
async function runAndCommit<Result>(
  connection: LeasedConnection,
  work: (query: Query) => Promise<Result>,
): Promise<Result> {
  let [sentCount, committedCount, hasWritten] = [0, 0, false];
  const query: Query = async (text, values) => {
    const statementNumber = ++sentCount;
    hasWritten ||= !/^\s*SELECT\b/i.test(text);
    const rows = await connection.query(text, values);
    if (hasCommitted(rows)) committedCount = statementNumber;
    return rows;
  };
  const mayBeOpen = (): boolean => committedCount < sentCount && !connection.isBroken;
  let result: Result;
  try {
    result = await work(query);
  } catch (error) {
    if (mayBeOpen()) await connection.query('ROLLBACK').catch(() => (connection.isBroken = true));
    throw error;
  }
  if (!mayBeOpen()) return result;
  await connection.query('COMMIT').catch((error: unknown) => {
    if (preparedFaultOf(error) === 'absent') return; // `work` left an XA branch attached to this connection
    connection.isBroken = true;
    if (hasWritten) throw toCommitError(error);
  });
  return result;
}

/** Turns a lost connection during a commit into `commit-unknown`, because the commit may have succeeded. */
export function toCommitError(error: unknown): unknown {
  if (!isQuorateError(error, 'database-unavailable')) return error;
  const message = 'the connection ended before the answer to COMMIT; check whether the transaction committed';
  return new QuorateError('commit-unknown', message, { cause: error, outcome: 'unknown' });
}
