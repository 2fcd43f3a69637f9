import type { Clock } from '../../base/core/clock.js';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../base/core/errors.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import { checkClock, systemRandom } from '../../base/core/system.js';
import { retryTemporary } from '../../base/waiting/index.js';
import { faultOf, fullReasonOf, isPermanent, isRefusedLogin } from './errors.js';
import { rowsOf, type DriverQuery, type Query } from './query.js';
import { Statements } from './statements.js';

/** The databases whose SQL this package knows. MariaDB counts as `mysql`. */
export type SqlDialect = 'postgres' | 'mysql' | 'sqlite';

/** A connection that one transaction has for itself. */
export interface SqlConnection {
  readonly query: DriverQuery;
  /**
   * Gives the connection back.
   *
   * @param isBroken - it must not be used again
   */
  readonly release: (isBroken: boolean) => unknown;
}

/** Options of {@link Database}. */
export interface DatabaseOptions {
  readonly dialect: SqlDialect;
  /** Takes a connection out of a pool. */
  readonly connect: () => SqlConnection | Promise<SqlConnection>;
  /**
   * How often a transaction is begun again when the database rolled it back for the sake of another one: a deadlock, or rows that changed.
   *
   * @defaultValue 10
   */
  readonly maxRetries?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Spreads repeated attempts. @defaultValue the platform's */
  readonly random?: () => number;
}

const DIALECTS: readonly unknown[] = ['postgres', 'mysql', 'sqlite'] satisfies SqlDialect[];

/** The pauses between the attempts of a transaction. */
const BACK_OFF = { backoffMs: 8, maxBackoffMs: 750 };

/** The options that all databases share. */
export const SETTINGS = 'maxRetries clock random';

/** How a transaction begins and ends. */
export interface TransactionBounds {
  /** If it fails, no transaction was begun. */
  readonly begin: (query: Query) => Promise<unknown>;
  /** Makes it last. */
  readonly end: (query: Query) => Promise<unknown>;
  /** Takes it back; also when the database did so already, and then it may fail. */
  readonly undo: (query: Query) => Promise<unknown>;
  /** Whether the connection is closed afterwards; read when the transaction has ended. @defaultValue `false` */
  readonly closes?: boolean;
}

const localBounds = (begin: string): TransactionBounds => ({
  begin: (query) => query(begin),
  end: (query) => query('COMMIT'),
  undo: (query) => query('ROLLBACK'),
});

const LOCAL: Readonly<Record<SqlDialect, TransactionBounds>> = {
  postgres: localBounds('BEGIN'),
  mysql: localBounds('START TRANSACTION'),
  sqlite: localBounds('BEGIN IMMEDIATE'), // one that reads before it writes would fail at once when another one writes
};

/**
 * Runs transactions on connections of any driver. `postgresDatabase`, `mysqlDatabase` and `sqliteDatabase` make one of a pool.
 */
export class Database {
  readonly dialect: SqlDialect;
  readonly clock: Clock;
  readonly #connect: DatabaseOptions['connect'];
  readonly #maxRetries: number;
  readonly #random: () => number;

  /** @throws InvalidOptionError */
  constructor(options: DatabaseOptions) {
    const { dialect, connect, maxRetries = 10, clock, random = systemRandom } = checkOptions('options', options);
    checkOptionKeys('Database', options, `dialect connect ${SETTINGS}`);
    if (!DIALECTS.includes(dialect)) throw new InvalidOptionError('dialect', dialect, 'postgres, mysql or sqlite');
    this.dialect = dialect;
    this.#connect = checkFunction('connect', connect);
    this.#maxRetries = checkNumber('maxRetries', maxRetries, { min: 0, integer: true });
    this.clock = checkClock(clock);
    this.#random = checkFunction('random', random);
  }

  /**
   * Runs `work` in a transaction. If it throws, nothing of it happens. `work` runs again when the database ends it for
   * the sake of another transaction, so it should do nothing but queries. Keeps the process alive between attempts.
   *
   * @param bounds - for a transaction that does not end by COMMIT, such as a prepared one
   * @throws what `work` throws
   * @throws QuorateError with code `commit-unknown` and outcome `unknown`: the connection ended before the answer to COMMIT
   * @throws QuorateError with code `database-unavailable`: there is no connection, or it ended before the end; nothing happened
   */
  async transaction<Result>(
    work: (query: Query) => Result | Promise<Result>,
    bounds: TransactionBounds = LOCAL[this.dialect],
  ): Promise<Result> {
    const attempt = (): Promise<Result> =>
      this.connection(async (query, discard) => {
        try {
          return await this.#attempt(query, work, bounds);
        } finally {
          if (bounds.closes === true) discard();
        }
      });
    const mayRetry = (error: unknown, failures: number): boolean =>
      failures <= this.#maxRetries && faultOf(error) === 'conflict';
    return retryTemporary({ ...BACK_OFF, clock: this.clock, random: this.#random }, attempt, mayRetry);
  }

  async #attempt<Result>(
    query: Query,
    work: (query: Query) => Result | Promise<Result>,
    { begin, end, undo }: TransactionBounds,
  ): Promise<Result> {
    await begin(query);
    const statements = new Statements(query, this.dialect);
    try {
      const result = await work(statements.run);
      await statements.end();
      await end(query).catch((error: unknown) => {
        throw lostAnswer(error);
      });
      for (const listener of statements.listeners) listener();
      return result;
    } catch (error) {
      await statements.end().catch(() => {});
      await undo(query).catch(() => {}); // the database or the end of the connection may have done it
      throw error;
    }
  }

  /**
   * Gives `work` a connection of its own, without a transaction.
   *
   * @param work - runs statements by its first argument; its second one has the connection closed afterwards, instead of used again
   * @throws what `work` throws
   * @throws QuorateError with code `database-unavailable`
   */
  async connection<Result>(work: (query: Query, discard: () => void) => Promise<Result>): Promise<Result> {
    const connection = await this.#open();
    let isBroken = false;
    const query: Query = async (text, values = []) => {
      try {
        return rowsOf(await connection.query(text, [...values]));
      } catch (error) {
        if (faultOf(error) !== 'lost') throw error;
        isBroken = true;
        throw unavailable(error);
      }
    };
    try {
      return await work(query, () => void (isBroken = true));
    } finally {
      await connection.release(isBroken);
    }
  }

  async #open(): Promise<SqlConnection> {
    try {
      return await this.#connect();
    } catch (error) {
      throw unavailable(error);
    }
  }
}

/** What an error of a statement that commits means: if the connection has ended, it may have committed. */
export function lostAnswer(error: unknown): unknown {
  if (!isQuorateError(error, 'database-unavailable')) return error;
  const message = 'the connection ended before the answer to COMMIT; look whether the rows are there';
  return new QuorateError('commit-unknown', message, { cause: error, outcome: 'unknown' });
}

function unavailable(cause: unknown): QuorateError {
  if (isQuorateError(cause, 'database-unavailable')) return cause; // of another Database, on which this one stands
  const remedy =
    isPermanent(cause) || isRefusedLogin(cause)
      ? 'check host, user, password and database in the settings of the pool'
      : 'try again';
  const message = `the database cannot be reached: ${fullReasonOf(cause)}; ${remedy}`;
  return new QuorateError('database-unavailable', message, { cause });
}
