import { isQuorateError, QuorateError } from '../../base/core/errors.js';
import { asInterruption } from '../../base/core/interruption.js';
import { deferred } from '../../base/waiting/index.js';
import type { SqlConnection, SqlDialect } from './database.js';
import { classifySqlError, fullReasonOf, hasCode, isPermanent, isRefusedLogin } from './errors.js';
import { rowsOf, type Query } from './query.js';
import { effectAfter, type StatementEffect } from './transaction-state.js';

/** The codes with which a read-only server refuses a write. They also count as a lost connection. */
const READ_ONLY_CODES = ['25006', 1290, 1792, 1836];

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
  /** Set if statements commit on their own, so that the loss of the connection does not undo them. */
  autocommitDialect: SqlDialect | undefined;
  #effect: StatementEffect = 'none';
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
    for (const { reject } of this.#pending) reject(lostConnectionError(abandonedError(), this.#effect));
  }

  readonly query: Query = async (text, values = []) =>
    rowsOf(await this.call(() => this.#connection.query(text, [...values]), text));

  /**
   * Calls the driver.
   *
   * @throws QuorateError with code `database-unavailable` if the connection has ended
   */
  async call<Result>(send: () => Result | PromiseLike<Result>, text: string): Promise<Result> {
    if (this.#isRevoked) throw lostConnectionError(abandonedError(), this.#effect);
    const effectBefore = this.#effect;
    if (this.autocommitDialect) this.#effect = effectAfter(this.autocommitDialect, effectBefore, text);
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
      throw lostConnectionError(
        databaseUnavailable(error),
        hasCode(error, ...READ_ONLY_CODES) ? effectBefore : this.#effect,
      );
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

function lostConnectionError(error: Error, effect: StatementEffect): unknown {
  return effect === 'possible' ? asInterruption(error) : error;
}
