import { QuorateError } from '../../../base/core/errors.js';
import { BEGIN, PAUSE } from '../records.js';
import {
  checkStore,
  type ListOptions,
  type TransactionChange,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionStore,
} from '../store/store.js';
import { storedError } from './errors.js';
import type { StoredResult } from './results.js';

/**
 * Lets an operator inspect, retry, abort and settle the transactions in a store. Works from any process that reaches
 * the store; the coordinators carry out the requests.
 */
export class TransactionOperator {
  readonly #store: TransactionStore;

  /** @throws InvalidOptionError */
  constructor(store: TransactionStore) {
    this.#store = checkStore(store);
  }

  /**
   * Returns, for each transaction name, how many transactions have not ended, how many of them are stuck, and the age
   * of the oldest.
   */
  count(): Promise<readonly TransactionCount[]> {
    return this.#store.count();
  }

  /** Lists the transactions that have not ended, oldest first. `problem` says why a transaction is stuck. */
  list(options?: ListOptions): Promise<readonly TransactionRecord[]> {
    return this.#store.list(options);
  }

  /** Returns a transaction with the results of its steps. */
  async get(id: string): Promise<TransactionHistory | null> {
    const found = await this.#store.get(id);
    return (
      found && { ...found, steps: found.steps.filter(({ name }) => !name.startsWith(BEGIN) && !name.startsWith(PAUSE)) }
    );
  }

  /**
   * Starts the next attempt of a waiting transaction at once.
   *
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, as {@link abort} does
   */
  async retry(id: string): Promise<void> {
    const isWaiting = ({ owner, dueInMs }: TransactionRecord): boolean => owner === null && dueInMs !== null;
    await this.#change(id, (record) => (isWaiting(record) ? { dueInMs: 0, attempts: 0 } : null));
  }

  /**
   * Aborts a transaction: its steps are undone.
   *
   * @param reason - reported to callers that wait for the transaction
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, or `decided` if the decision to
   * commit was already made
   */
  async abort(id: string, reason = 'an operator aborted it'): Promise<void> {
    const error = storedError(new QuorateError('aborted-by-operator', reason));
    const output = JSON.stringify({ error } satisfies StoredResult);
    await this.#change(id, ({ state }) => {
      if (state === 'committing' || state === 'committed')
        throw new QuorateError(
          'decided',
          `transaction ${id} cannot be aborted, since the decision to commit is already made; retry it, or settle it by hand`,
        );
      return state === 'open' ? { state: 'aborting', output, attempts: 0, problem: null, dueInMs: 0 } : null;
    });
  }

  /**
   * Marks a decided transaction as ended, without further attempts. Call it after you have done the remaining work by
   * hand.
   *
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, or `undecided` if the
   * transaction is still open
   */
  async settle(id: string): Promise<void> {
    await this.#change(id, ({ state }) => {
      if (state === 'open')
        throw new QuorateError(
          'undecided',
          `transaction ${id} is open, so it cannot be settled; abort it, or wait for its decision`,
        );
      if (state === 'committed' || state === 'aborted') return null;
      return { state: state === 'committing' ? 'committed' : 'aborted', problem: null };
    });
  }

  /** Makes a change that depends on the transaction, again when it has changed meanwhile. */
  async #change(id: string, changeOf: (record: TransactionRecord) => TransactionChange | null): Promise<void> {
    for (let attempt = 0; attempt < 10; attempt++) {
      const record = await this.#store.get(id);
      if (record === null) throw unknownTransaction(id);
      const change = changeOf(record);
      if (change === null || (await this.#store.update(record.id, record.token, change))) return;
    }
    throw new QuorateError('conflict', `transaction ${id} keeps changing; try again`);
  }
}

export function unknownTransaction(id: string): QuorateError {
  const message = `there is no transaction ${id}; it may have been deleted after its end`;
  return new QuorateError('unknown-transaction', message);
}
