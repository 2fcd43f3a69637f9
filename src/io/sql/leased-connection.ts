import { isQuorateError, QuorateError } from '../../base/core/errors.js';
import { deferred } from '../../base/waiting/index.js';
import type { SqlConnection } from './database.js';
import { classifySqlError, fullReasonOf, isPermanent, isRefusedLogin } from './errors.js';
import { rowsOf, type Query } from './query.js';

/** A statement that was sent, and has no response yet. */
export interface PendingStatement {
  readonly text: string;
  readonly reject: (reason: unknown) => void;
}

/** A connection that one caller has checked out of the pool. Tracks whether the connection is broken. */
export class LeasedConnection {
  readonly #connection: SqlConnection;
  /** Whether to close the connection on release instead of reusing it. */
  isBroken = false;
  /** Whether pending statements are tracked, for a `StatementWatch`. */
  isWatched = false;
  /** Whether the library opened the transaction for a user's handler. */
  isForHandler = false;
  /** Whether the transaction's work has failed, so that only the rollback remains. */
  isAbandoned = false;
  readonly #pending = new Set<PendingStatement>();
  #signal: AbortSignal | undefined;
  #isRevoked = false;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
  }

  get driver(): unknown {
    return this.#connection.driver;
  }

  /** The session's id on the server, or 0 if it is unknown. */
  get sessionId(): number {
    return Number(this.#connection.sessionId?.()) || 0;
  }

  /** The oldest unanswered statement. */
  get pending(): PendingStatement | undefined {
    const [oldest] = this.#pending;
    return oldest;
  }

  /** Whether the results of pending statements are no longer needed. */
  get isAborted(): boolean {
    return this.isAbandoned || this.#signal?.aborted === true;
  }

  /** @param signal - aborts the handler's attempt */
  assignToHandler(signal: AbortSignal | undefined): void {
    this.isForHandler = true;
    this.#signal = signal;
  }

  /** Rejects all pending and later statements, and marks the connection as broken. */
  revoke(): void {
    this.isBroken = this.#isRevoked = true;
    for (const { reject } of this.#pending) reject(abandonedError());
  }

  readonly query: Query = async (text, values = []) =>
    rowsOf(await this.call(() => this.#connection.query(text, [...values]), text));

  /**
   * Calls the driver.
   *
   * @throws QuorateError with code `database-unavailable` if the connection has ended
   */
  async call<Result>(send: () => Result | PromiseLike<Result>, text: string): Promise<Result> {
    if (this.#isRevoked) throw abandonedError();
    let statement: PendingStatement | undefined;
    try {
      if (!this.isWatched) return await send();
      const { promise, resolve, reject } = deferred<Result>();
      this.#pending.add((statement = { text, reject }));
      Promise.resolve(send()).then(resolve, reject);
      return await promise;
    } catch (error) {
      if (classifySqlError(error) !== 'lost') throw error;
      this.isBroken = true;
      throw databaseUnavailable(error);
    } finally {
      if (statement) this.#pending.delete(statement);
    }
  }
}

/** The error for a statement whose connection was revoked. */
export const abandonedError = (): Error => databaseUnavailable(new Error('a statement had no answer in time'));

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
