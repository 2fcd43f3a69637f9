import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { asInterruption } from '../../core/interruption.ts';
import type { SqlConnection, SqlDialect } from './database.ts';
import { classifySqlError, fullReasonOf, hasCode, isPermanent, isRefusedLogin } from './errors.ts';
import { isUnconfirmedNotice, unconfirmedError } from './postgres-errors.ts';
import { rowsOf, type Query } from './query.ts';
import { effectAfter, type StatementEffect } from './transaction-state.ts';

/** The codes with which a read-only server refuses a write. They also count as a lost connection. */
const READ_ONLY_CODES = ['25006', 1290, 1792, 1836];

/**
 * Matches a statement's first word, after which the tag is inserted as a comment. MySQL commits stay untagged, so that
 * they are never killed while waiting for a replica.
 */
const FIRST_WORD = { postgres: /^\s*\w+/, mysql: /^\s*(?!COMMIT|ROLLBACK)\w+/ };

/** A `pg` client, which emits the server's notices. */
type NoticeSource = Partial<Record<'on' | 'off', (event: 'notice', listener: (notice: object) => void) => unknown>>;

/** Marks the statements of an engine's call, so that they can be found and killed on the server. */
interface Tagging {
  readonly dialect: SqlDialect;
  readonly tag: string;
  readonly onRelease: () => void;
}

/** A statement that was sent, and has no response yet. */
export interface PendingStatement {
  readonly text: string;
  readonly reject: (reason: unknown) => void;
}

/**
 * A connection that one caller has checked out of the pool. A `StatementWatch` or a pool share can take it back. It
 * knows whether the caller's statements may have had an effect by then.
 */
export class LeasedConnection {
  readonly #connection: SqlConnection;
  readonly #tagging: Tagging | undefined;
  readonly #notices: NoticeSource | undefined;
  /** Whether a tagged statement was CREATE or ALTER, which may take arbitrarily long. */
  hasRunDdl = false;
  /** Whether to close the connection on release instead of reusing it. */
  isBroken = false;
  /** Whether pending statements are tracked, so that `revoke` can reject them. */
  isWatched: boolean;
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
  #isReleased = false;
  /** Whether PostgreSQL has reported a commit that its synchronous standby did not confirm. */
  #isUnconfirmed = false;

  constructor(connection: SqlConnection, tagging?: Tagging) {
    this.#connection = connection;
    this.#tagging = tagging;
    this.isWatched = tagging !== undefined;
    this.#notices = tagging?.dialect === 'postgres' ? (connection.driver as NoticeSource | undefined) : undefined;
    this.#notices?.on?.('notice', this.#onNotice);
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

  /** Returns the connection to the pool; further calls do nothing. */
  release(): unknown {
    if (this.#isReleased) return undefined;
    const { isBroken } = this;
    this.#isReleased = true;
    this.#notices?.off?.('notice', this.#onNotice);
    if (this.#tagging !== undefined) this.revoke(); // some drivers would never answer a pending statement
    this.#tagging?.onRelease();
    return this.#connection.release(isBroken);
  }

  readonly query: Query = async (text, values = []) => {
    const result = await this.call(() => this.#connection.query(this.#tagged(text), [...values]), text);
    if (this.#isUnconfirmed) throw unconfirmedError();
    return rowsOf(result);
  };

  #tagged(text: string): string {
    if (this.#tagging === undefined) return text;
    const { dialect, tag } = this.#tagging;
    this.hasRunDdl ||= /^(CREATE|ALTER) /.test(text);
    return text.replace(dialect === 'mysql' ? FIRST_WORD.mysql : FIRST_WORD.postgres, `$& /* ${tag} */`);
  }

  readonly #onNotice = (notice: object): void => {
    this.#isUnconfirmed ||= isUnconfirmedNotice(notice);
  };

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
      const { promise, resolve, reject } = Promise.withResolvers<Result>();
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
const abandonedError = (): Error => databaseUnavailable(new Error('a statement had no answer in time'));

/** The error for a connection that could not be opened, or was lost. */
export function databaseUnavailable(cause: unknown, remedy?: string): QuorateError {
  if (isQuorateError(cause, 'database-unavailable')) return cause; // from a Database that this one wraps
  // The driver is too old or is set up wrongly, which no retry fixes.
  if (isQuorateError(cause, 'missing-package') || isQuorateError(cause, 'wrong-server')) return cause;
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
