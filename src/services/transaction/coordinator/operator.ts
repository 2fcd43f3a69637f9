import { QuorateError } from '../../../base/core/errors.js';
import { BEGIN, parseStoredName, PAUSE, RETRY, RUN } from '../records.js';
import {
  checkStore,
  type ListOptions,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionStore,
} from '../store/store.js';
import { storedError } from './errors.js';
import { History } from './history.js';
import { changeTransaction, requestRetry } from './requests.js';
import type { StoredResult } from './results.js';

/** Returns the sleeps and events that an unfinished saga is waiting for, with their remaining time. */
function waitsOf(history: TransactionHistory): Pick<TransactionRecord, 'waits'> {
  const { state, steps, ageMs } = history;
  // Other users of a store write records that History cannot parse.
  const isSaga = steps.some(({ name }) => name.startsWith(BEGIN));
  if (!isSaga || (state !== 'open' && state !== 'committing')) return {};
  const waits = new History(history).waits.map(({ type, name, untilAgeMs }) => ({
    type,
    name,
    endsInMs: untilAgeMs === null ? null : Math.max(untilAgeMs - ageMs, 0),
  }));
  return waits.length > 0 ? { waits } : {};
}

/** Lists up to `limit` stuck transactions, and then the others among the `limit` oldest. */
export async function listStuckFirst(operator: TransactionOperator, limit: number): Promise<TransactionRecord[]> {
  const records = [...(await operator.list({ stuck: true, limit })), ...(await operator.list({ limit }))];
  return [...new Map(records.map((record) => [record.id, record])).values()];
}

/**
 * Lets an operator inspect, retry, abort and settle the transactions in a store. Works from any process that reaches
 * the store; the coordinators carry out the requests.
 */
export class TransactionOperator {
  readonly #store: TransactionStore;
  readonly #afterAbort: ((id: string) => unknown) | undefined;

  /** @throws InvalidOptionError */
  constructor(store: TransactionStore);
  /** @param afterAbort - awaited before `abort` resolves @internal */
  constructor(store: TransactionStore, afterAbort: (id: string) => unknown);
  constructor(store: TransactionStore, afterAbort?: (id: string) => unknown) {
    this.#afterAbort = afterAbort;
    this.#store = checkStore(store);
  }

  /**
   * Returns, for each transaction name, how many transactions have not ended, how many of them are stuck or wait, and
   * the age of the oldest. Each version of a saga is counted separately.
   */
  async count(): Promise<readonly TransactionCount[]> {
    return (await this.#store.count()).map((count) => {
      const { version } = parseStoredName(count.name);
      return version === 1 ? count : { ...count, version };
    });
  }

  /**
   * Lists the transactions that have not ended, oldest first. `problem` says why a transaction is stuck, and `waits`
   * what it waits for. Each waiting saga in the list costs one more read.
   */
  async list(options?: ListOptions): Promise<readonly TransactionRecord[]> {
    const records: TransactionRecord[] = [];
    for (const record of await this.#store.list(options)) {
      const mayWait = record.owner === null && record.attempts === 0 && (record.dueInMs ?? 0) > 0;
      const history = mayWait ? await this.#store.get(record.id) : null;
      records.push(history === null ? record : { ...record, ...waitsOf(history) });
    }
    return records;
  }

  /** Returns a transaction with the results of its steps, and what it waits for. */
  async get(id: string): Promise<TransactionHistory | null> {
    const found = await this.#store.get(id);
    if (found === null) return null;
    const steps = found.steps.filter(({ name }) => ![BEGIN, PAUSE, RETRY, RUN].some((mark) => name.startsWith(mark)));
    return { ...found, ...waitsOf(found), steps };
  }

  /**
   * Starts the next attempt of a waiting transaction at once. If an attempt is in progress and fails, the next one
   * follows within a second. Does not end a sleep or the wait for an event.
   *
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, as {@link abort} does
   */
  async retry(id: string): Promise<void> {
    await requestRetry(this.#store, id);
  }

  /**
   * Aborts a transaction: no further step begins, and its steps are compensated. A step counts as begun once the store
   * has recorded that, so a coordinator in another process may still be about to call it.
   *
   * @param reason - reported to callers that wait for the transaction
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, or `decided` if the decision to
   * commit was already made
   */
  async abort(id: string, reason = 'an operator aborted it'): Promise<void> {
    const error = storedError(new QuorateError('aborted-by-operator', reason));
    const output = JSON.stringify({ error } satisfies StoredResult);
    await changeTransaction(this.#store, id, ({ state }) => {
      if (state === 'committing' || state === 'committed')
        throw new QuorateError(
          'decided',
          `transaction ${id} cannot be aborted, since the decision to commit is already made; retry it, or settle it by hand`,
        );
      return state === 'open' ? { state: 'aborting', output, attempts: 0, problem: null, dueInMs: 0 } : null;
    });
    await this.#afterAbort?.(id);
  }

  /**
   * Marks a decided transaction as ended, without further attempts. Call it after you have done the remaining work by
   * hand.
   *
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, or `undecided` if the
   * transaction is still open
   */
  async settle(id: string): Promise<void> {
    await changeTransaction(this.#store, id, ({ state }) => {
      if (state === 'open')
        throw new QuorateError(
          'undecided',
          `transaction ${id} is open, so it cannot be settled; abort it, or wait for its decision`,
        );
      if (state === 'committed' || state === 'aborted') return null;
      return { state: state === 'committing' ? 'committed' : 'aborted', problem: null };
    });
  }
}
