/**
 * The statement queue of one SQL transaction. It also detects when the transaction ends early: either an error aborts
 * it, or a user statement such as COMMIT splits it into several transactions.
 */
import { INTERNALS } from '../../core/copies.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { causesOf } from '../../core/reason.ts';
import type { Database, SqlDialect, TransactionBounds } from './database.ts';
import { fullReasonOf, hasCode } from './errors.ts';
import type { LeasedConnection } from './leased-connection.ts';
import { withoutPrepareMark } from './prepared.ts';
import type { DriverQuery, Query } from './query.ts';
import { StatementQueue } from './statement-queue.ts';
import {
  commitsImplicitly,
  transactionControlOf,
  endsTransaction,
  isDataStatement,
  isInTransaction,
  locksTables,
  mayEndTransaction,
} from './transaction-state.ts';

/**
 * Calls `listener` once the transaction of a query has committed; never for transactions that a `Database` did not
 * begin.
 */
export function afterCommit(query: DriverQuery, listener: () => void): void {
  statementsOf(query)?.listeners.add(listener);
}

/** Returns the transaction that a query function belongs to. A proxy of the function belongs to none. */
export function statementsOf(query: DriverQuery): Statements | undefined {
  const statements = (query as { readonly [INTERNALS]?: Statements } | undefined)?.[INTERNALS];
  return statements?.run === query ? statements : undefined;
}

const SPLIT_MESSAGE =
  'a statement of the work has ended its transaction; leave out BEGIN, COMMIT and ROLLBACK, and in MariaDB and MySQL ' +
  'run statements that commit, such as CREATE, TRUNCATE and LOCK TABLES, by database.connection()';

/** The SQLSTATE with which PostgreSQL rejects all statements in a failed transaction. */
const IN_FAILED_TRANSACTION = '25P02';

/**
 * Runs a transaction's statements one at a time. Otherwise a statement could already be on its way when an error aborts
 * the transaction, and would then run outside it and commit by itself.
 */
export class Statements {
  /** Listeners to call after the commit. */
  readonly listeners = new Set<() => void>();
  /** Whether a user statement has ended the transaction early, so that part of the work may already be committed. */
  isPartlyCommitted = false;
  /** The proxy of the driver's connection that `connectionOf` has given to an ORM. */
  ormConnection: unknown;
  readonly dialect: SqlDialect;
  readonly connection: LeasedConnection;
  readonly #bounds: TransactionBounds;
  readonly #database: Database;
  readonly #queue = new StatementQueue();
  /**
   * Whether a transaction is open. If a user statement ends it early, the state is `closed` until a new one begins, or
   * `locked` if BEGIN would release table locks.
   */
  #state: 'open' | 'closed' | 'locked' = 'open';
  /** The last error of a statement, and whether it has ended the transaction. */
  #failure: { readonly error: unknown; readonly isFinal: boolean } | null = null;
  #isFinished = false;
  /** Whether the driver connection was exposed, as to an ORM, so that a statement may have failed unnoticed. */
  #isDriverExposed = false;

  constructor(connection: LeasedConnection, database: Database, bounds: TransactionBounds) {
    this.connection = connection;
    this.dialect = database.dialect;
    this.#bounds = bounds;
    this.#database = database;
    Object.defineProperty(this.run, INTERNALS, { value: this });
  }

  readonly run: Query = async (text, values = []) => {
    const parameters = [...values];
    return this.#send(text, () => this.connection.query(withoutPrepareMark(text), parameters));
  };

  /** Whether a statement has failed, even if the user's code caught the error. */
  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** Whether part of the work may be committed, by an earlier statement or by a statement that is still running. */
  get mayHaveCommitted(): boolean {
    const text = this.connection.pending?.text ?? '';
    return this.isPartlyCommitted || this.#mayCommit(text);
  }

  #mayCommit(text: string): boolean {
    return transactionControlOf(text) === 'commit' || (this.dialect === 'mysql' && commitsImplicitly(text));
  }

  /** The driver's own connection, if it is known. */
  exposeDriver(): unknown {
    this.#isDriverExposed = true;
    return this.connection.driver;
  }

  /** Marks the connection to be closed on release instead of reused. */
  discardConnection(): void {
    this.connection.isBroken = true;
  }

  /** Queues a statement that `call` sends directly through the driver. */
  async sendByDriver(text: string, call: () => unknown): Promise<unknown> {
    return this.#send(text, () => this.connection.call(call, text));
  }

  #send<Result>(text: string, call: () => Promise<Result>): Promise<Result> {
    this.checkOpen();
    return this.#queue.add(() => this.#runNow(text, call));
  }

  /** Throws if the transaction has finished or been aborted. @throws QuorateError with code `transaction-over` */
  checkOpen(): void {
    if (!this.#isFinished) return this.#checkNotFailed();
    const message = 'the transaction of this query has ended; await each query inside the function that got it';
    throw new QuorateError('transaction-over', message);
  }

  /** Refuses all further statements, since `error` has ended the transaction. */
  fail(error: unknown): void {
    if (this.#failure?.isFinal !== true) this.#failure = { error, isFinal: true };
  }

  #checkNotFailed(): void {
    if (this.#failure?.isFinal !== true) return;
    const { error: cause } = this.#failure;
    const message = `an earlier error has ended the transaction: ${fullReasonOf(cause)}; do not catch that error inside the transaction`;
    throw new QuorateError('transaction-over', message, { cause });
  }

  async #runNow<Result>(text: string, call: () => Promise<Result>): Promise<Result> {
    this.#checkNotFailed();
    let result: Result;
    try {
      if (this.#state === 'closed' && isDataStatement(text)) {
        await this.#bounds.begin(this.connection.query);
        this.#state = 'open';
      }
      result = await call();
    } catch (error) {
      // If in doubt, assume that the transaction has ended.
      await this.#afterFailure(text, error).catch(() => this.#failUnchecked(text, error));
      throw error;
    }
    if (this.#state !== 'open' || mayEndTransaction(this.dialect, text)) {
      await this.#afterSuccess(text).catch((error: unknown) => this.#failUnchecked(text, error));
      this.#checkNotFailed();
    }
    return result;
  }

  async #afterSuccess(text: string): Promise<void> {
    const control = transactionControlOf(text);
    const isStillOpen = await isInTransaction(this.dialect, this.connection.query);
    const isNewTransaction = control !== undefined && (control !== 'begin' || this.dialect === 'mysql');
    if (!isStillOpen || isNewTransaction) this.#markPartlyCommitted(text);
    if (isStillOpen) this.#state = 'open';
  }

  async #afterFailure(text: string, error: unknown): Promise<void> {
    // Stop here: some drivers would reconnect and run later statements outside the transaction.
    if (isQuorateError(error, 'database-unavailable')) return this.#failUnchecked(text, error);
    if (this.#state !== 'open' || hasCode(error, IN_FAILED_TRANSACTION)) return;
    const dialect = this.dialect;
    this.#failure = { error, isFinal: false };
    const isEnded = transactionControlOf(text) === 'commit' ? undefined : endsTransaction(dialect, error);
    // Return if the transaction is still open. Ask the server when the error alone does not show that.
    if (!(isEnded ?? !(await isInTransaction(dialect, this.connection.query)))) return;
    if (dialect === 'mysql' && commitsImplicitly(text)) this.#markPartlyCommitted(text);
    else this.fail(error);
  }

  /** Ends the transaction when the server cannot be asked whether the statement has committed it. */
  #failUnchecked(text: string, error: unknown): void {
    this.isPartlyCommitted ||= this.#mayCommit(text);
    this.fail(error);
  }

  #markPartlyCommitted(text: string): void {
    this.isPartlyCommitted = true;
    if (this.#bounds.indivisible === true) throw new QuorateError('transaction-over', SPLIT_MESSAGE);
    this.#database.warner.warnOnce('transaction-divided', `a transaction is no longer atomic: ${SPLIT_MESSAGE}`);
    if (this.dialect === 'mysql' && locksTables(text)) this.#state = 'locked';
    else if (this.#state === 'open') this.#state = 'closed';
  }

  /**
   * Stops accepting statements, and waits for any that the caller did not await.
   *
   * @throws the error that aborted the transaction, even if the caller caught it; otherwise COMMIT would appear to
   *   succeed
   */
  async end(): Promise<void> {
    this.#isFinished = true;
    await Promise.all(this.#queue.pending);
    const failure = this.#failure;
    if (failure?.isFinal === true) throw failure.error;
    // PostgreSQL silently turns the COMMIT of a failed transaction into a rollback. If a statement may have failed, run
    // a probe, which throws in that state.
    if (this.dialect !== 'postgres' || (failure === null && !this.#isDriverExposed)) return;
    await this.connection.query('SELECT 1').catch((error: unknown) => {
      throw failure?.error ?? error;
    });
  }

  /**
   * As {@link end}, for work that has failed.
   *
   * @param error - what the work threw
   * @returns that error, or the earlier one that has caused it by ending the transaction
   */
  async abandon(error: unknown): Promise<unknown> {
    this.#isFinished = true;
    this.connection.isAbandoned = true;
    await Promise.allSettled(this.#queue.pending);
    const failure = this.#failure;
    if (failure === null) return error;
    const isConsequence = (cause: unknown): boolean =>
      isQuorateError(cause) && (cause === failure.error || (cause.code === 'transaction-over' && failure.isFinal));
    return causesOf(error).some(isConsequence) || hasCode(error, IN_FAILED_TRANSACTION) ? failure.error : error;
  }
}
