import { QuorateError } from '../../base/core/errors.js';
import type { SqlDialect } from './database.js';
import type { DriverQuery, Query } from './query.js';

/** What waits for the end of each transaction that is under way, by the function that runs its statements. */
const listeners = new WeakMap<DriverQuery, Set<() => void>>();

/** Calls `listener` once the transaction of a query has committed; never for transactions that a `Database` did not begin. */
export function afterCommit(query: DriverQuery, listener: () => void): void {
  listeners.get(query)?.add(listener);
}

/** The statements of one transaction. */
export class Statements {
  /** To be called when it has committed. */
  readonly listeners = new Set<() => void>();
  readonly #query: Query;
  readonly #dialect: SqlDialect;
  readonly #running = new Set<Promise<unknown>>();
  /** The first error of a statement. */
  #failure: { readonly error: unknown } | null = null;
  #isOver = false;

  constructor(query: Query, dialect: SqlDialect) {
    this.#query = query;
    this.#dialect = dialect;
    listeners.set(this.run, this.listeners);
  }

  readonly run: Query = async (text, values) => {
    if (this.#isOver) {
      const message = 'the transaction of this query has ended; await each query inside the function that got it';
      throw new QuorateError('transaction-over', message);
    }
    const running = this.#query(text, values);
    this.#running.add(running);
    try {
      return await running;
    } catch (error) {
      this.#failure ??= { error };
      throw error;
    } finally {
      this.#running.delete(running);
    }
  };

  /**
   * Takes no more statements, and waits for those that were not awaited.
   *
   * @throws the error of a statement that ended the transaction, though its caller went on: PostgreSQL would answer COMMIT as if all were fine
   */
  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
    if (this.#failure === null || this.#dialect !== 'postgres') return;
    const { error } = this.#failure;
    await this.#query('SELECT 1').catch(() => {
      throw error;
    });
  }
}
