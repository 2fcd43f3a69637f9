import { INTERNALS } from '../../../core/copies.ts';
import { QuorateError } from '../../../core/errors.ts';
import { asOneCall } from '../../../core/outcome.ts';
import { ABORT, BEGIN, CHILD, CONTINUES, finishedMark, parseStoredName, SUSPENSION, RETRY, RUN } from '../records.ts';
import type {
  ListOptions,
  StepRecord,
  TransactionCount,
  TransactionHistory,
  TransactionRecord,
  TransactionStore,
} from '../store/store.ts';
import { parentOf, tellParent } from './child-records.ts';
import { storedError } from './errors.ts';
import { History } from './history.ts';
import { changeTransaction, isSuspended, requestRetry } from './requests.ts';
import type { StoredResult } from './results.ts';

/** Whether the records belong to a saga. Other features share the store, and `History` cannot parse their records. */
function isSaga(steps: readonly StepRecord[]): boolean {
  return steps.some(({ name }) => name.startsWith(BEGIN));
}

/** The markers that let a run which has called `continueAsNew` skip its remaining confirmations and compensations. */
function missingMarks(transaction: TransactionHistory): StepRecord[] {
  const history = new History(transaction);
  return (['confirm', 'cancel'] as const).flatMap((operation) =>
    history.labels
      .filter((label) => !history.isFinished(operation, label))
      .map((label) => ({ name: finishedMark(operation, label), value: '' })),
  );
}

/** Returns the sleeps and events that an unfinished saga is waiting for, with their remaining time. */
function waitsOf(history: TransactionHistory): Pick<TransactionRecord, 'waits'> {
  const { state, steps, ageMs } = history;
  if (!isSaga(steps) || (state !== 'open' && state !== 'committing')) return {};
  const waits = new History(history).waits.flatMap(({ type, name: waitName, events = [waitName], untilAgeMs }) => {
    const endsInMs = untilAgeMs === null ? null : Math.max(untilAgeMs - ageMs, 0);
    return events.map((name) => ({ type, name, endsInMs }));
  });
  return waits.length > 0 ? { waits } : {};
}

/** Returns the parent and the children of a saga, if it has any. */
function relativesOf(transaction: TransactionHistory): Pick<TransactionRecord, 'parent' | 'children'> {
  if (!transaction.steps.some(({ name }) => name.startsWith(BEGIN) || name.startsWith(SUSPENSION))) return {};
  const [parent, { children }] = [parentOf(transaction.input), new History(transaction)];
  return { ...(parent && { parent }), ...(children.length > 0 && { children }) };
}

/** Prepares a transaction for display: adds its relatives, its pending sleeps and event waits, and removes internal records. */
export function toOperatorView(found: TransactionHistory): TransactionHistory {
  const hidden = [ABORT, BEGIN, CHILD, CONTINUES, SUSPENSION, RETRY, RUN];
  const steps = found.steps.filter(({ name }) => !hidden.some((mark) => name.startsWith(mark)));
  const { input = found.input } = found.steps.some(({ name }) => name === RUN) ? new History(found).run : {};
  return { ...found, ...waitsOf(found), ...relativesOf(found), input, steps: steps.map((step) => ({ ...step })) };
}

/** Lists up to `limit` stuck transactions, followed by the `limit` oldest transactions, without duplicates. */
export async function listStuckFirst(operator: TransactionOperator, limit: number): Promise<TransactionRecord[]> {
  const records = [...(await operator.list({ stuck: true, limit })), ...(await operator.list({ limit }))];
  return [...new Map(records.map((record) => [record.id, record])).values()];
}

/**
 * Lets an operator inspect, retry, abort and settle the transactions in a store. Works from any process that reaches
 * the store; the coordinators carry out the requests.
 */
export class TransactionOperator {
  /** Gives the status page the store. @internal */
  declare readonly [INTERNALS]?: { readonly store: TransactionStore };
  readonly #store: TransactionStore;
  readonly #afterAbort: ((id: string) => unknown) | undefined;

  constructor(store: TransactionStore);
  /** @param afterAbort - awaited before `abort` resolves @internal */
  constructor(store: TransactionStore, afterAbort: (id: string) => unknown);
  constructor(store: TransactionStore, afterAbort?: (id: string) => unknown) {
    this.#afterAbort = afterAbort;
    this.#store = store;
    Object.defineProperty(this, INTERNALS, { value: { store } });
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
      records.push(history === null ? record : { ...record, ...waitsOf(history), ...relativesOf(history) });
    }
    return records;
  }

  /** Returns a transaction with the input and the step results of its current run, and what it waits for. */
  async get(id: string): Promise<TransactionHistory | null> {
    const found = await this.#store.get(id);
    return found && toOperatorView(found);
  }

  /**
   * Starts the next attempt of a waiting transaction at once. If an attempt is in progress and fails, the next one
   * follows within a second. Interrupts a compensation or confirmation that was reported as hung. Does not end a sleep or the wait for an event.
   *
   * A compensation or confirmation counts as hung after five minutes, and the transaction then needs attention. This
   * call aborts its signal, lets the others continue, and calls it again.
   *
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, as {@link abort} does
   */
  async retry(id: string): Promise<void> {
    await requestRetry(this.#store, id);
  }

  /**
   * Aborts a transaction: no further step begins, running steps get their signal, and then all steps are compensated. A
   * step counts as begun once the store has recorded that, so a coordinator in another process may still be about to
   * call it. A step that ignores its signal, and succeeds after the abort, is compensated again.
   *
   * @param reason - reported to callers that wait for the transaction
   * @param options - with `orNextRun`, a saga that is past its pivot is not refused: it finishes this run, and aborts if it
   * then calls `continueAsNew`
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, or `decided` if the decision to
   * commit was already made
   */
  async abort(
    id: string,
    reason = 'an operator aborted it',
    options?: { readonly orNextRun?: boolean },
  ): Promise<void> {
    const error = storedError(new QuorateError('aborted-by-operator', reason));
    const output = JSON.stringify({ error } satisfies StoredResult);
    const request = [{ name: ABORT, value: JSON.stringify(reason) }];
    await asOneCall(undefined, async (write) => {
      const before = await write(
        changeTransaction(this.#store, id, ({ state, owner, steps, dueInMs }) => {
          if (state === 'committing' && options?.orNextRun === true) return { steps: request };
          if (state === 'committing' || state === 'committed')
            throw new QuorateError(
              'decided',
              `transaction ${id} cannot be aborted, since the decision to commit is already made; retry it, or settle it by hand`,
            );
          if (state !== 'open') return null;
          // A coordinator that is running the saga gets the rest of its lease to stop the steps. It then schedules the
          // compensations itself.
          const handOver = owner !== null &&
            isSaga(steps) && { steps: request, dueInMs: Math.max(Math.ceil(dueInMs!), 0) };
          return { state: 'aborting', output, attempts: 0, problem: null, dueInMs: 0, ...handOver };
        }),
      );
      // If the owner released the transaction concurrently, it will not schedule the compensations, so do that here.
      if (before.state === 'open' && before.owner !== null)
        await changeTransaction(this.#store, id, (current) => {
          const hasOwnerLeft =
            current.token === before.token && current.steps.some(({ name }) => name === SUSPENSION + before.token);
          return hasOwnerLeft && isSuspended(current) ? { dueInMs: 0 } : null;
        });
      await this.#afterAbort?.(id);
    });
  }

  /**
   * Marks a decided transaction as ended, without further attempts. Call it after you have done the remaining work by
   * hand. A saga that is stuck in `continueAsNew` continues with its next run instead.
   *
   * @throws QuorateError with code `unknown-transaction` if no transaction has this id, or `undecided` if the
   * transaction is still open
   */
  async settle(id: string): Promise<void> {
    await asOneCall(undefined, async (write) => {
      const { input } = await write(this.#settle(id));
      const parent = parentOf(input);
      const { state, output = null } = (parent && (await this.#store.get(id))) ?? {};
      if (state === 'committed' || state === 'aborted')
        await tellParent(this.#store, parent!, { state, output: output ?? '{}' });
    });
  }

  #settle(id: string): Promise<TransactionHistory> {
    return changeTransaction(this.#store, id, (transaction) => {
      const { state, steps, problem } = transaction;
      if (state === 'open')
        throw new QuorateError(
          'undecided',
          `transaction ${id} is open, so it cannot be settled; abort it, or wait for its decision`,
        );
      if (state === 'committed' || state === 'aborted') return null;
      const marks = steps.some(({ name }) => name === CONTINUES) ? missingMarks(transaction) : null;
      if (marks !== null && (marks.length > 0 || problem === null))
        return { steps: marks, attempts: 0, problem: null, dueInMs: 0 };
      return { state: state === 'committing' ? 'committed' : 'aborted', problem: null };
    });
  }
}
