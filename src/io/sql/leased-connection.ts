import { isQuorateError, QuorateError } from '../../base/core/errors.js';
import type { SqlConnection } from './database.js';
import { classifySqlError, fullReasonOf, isPermanent, isRefusedLogin } from './errors.js';
import { rowsOf, type Query } from './query.js';

/** A connection that one caller has checked out of the pool. Tracks whether the connection is broken. */
export class LeasedConnection {
  readonly #connection: SqlConnection;
  /** Whether to close the connection on release instead of reusing it. */
  isBroken = false;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
  }

  get driver(): unknown {
    return this.#connection.driver;
  }

  readonly query: Query = async (text, values = []) =>
    rowsOf(await this.call(() => this.#connection.query(text, [...values])));

  /**
   * Calls the driver.
   *
   * @throws QuorateError with code `database-unavailable` if the connection has ended
   */
  async call<Result>(send: () => Result | PromiseLike<Result>): Promise<Result> {
    try {
      return await send();
    } catch (error) {
      if (classifySqlError(error) !== 'lost') throw error;
      this.isBroken = true;
      throw databaseUnavailable(error);
    }
  }
}

/** The error for a connection that could not be opened, or was lost. */
export function databaseUnavailable(cause: unknown, remedy?: string): QuorateError {
  if (isQuorateError(cause, 'database-unavailable')) return cause; // from a Database that this one wraps
  remedy ??=
    isPermanent(cause) || isRefusedLogin(cause)
      ? 'check host, user, password and database in the settings of the pool'
      : 'try again';
  const message = `the database cannot be reached: ${fullReasonOf(cause)}; ${remedy}`;
  return new QuorateError('database-unavailable', message, { cause });
}
