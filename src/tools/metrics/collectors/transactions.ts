import { ClosedError } from '../../../core/errors.ts';
import type { Coordinator } from '../../../services/transaction/coordinator/coordinator.ts';
import type { CoordinatorStatus } from '../../../services/transaction/coordinator/status.ts';
import type { TransactionCount, TransactionStore } from '../../../services/transaction/store/store.ts';
import { gauge, type Metric, type MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';
import { countInBackground, type CountingOptions } from './counting.ts';

interface StoreCounts {
  readonly counts: readonly TransactionCount[];
}

interface StoreReading {
  /** `null` if there is no recent count; absent if the store is not being counted. */
  readonly store?: StoreCounts | null | undefined;
}

/**
 * Collects metrics of a `Coordinator` from `quorate/transaction`, and of all transactions in its store. The stored
 * transactions are counted in the background until the coordinator closes. The interval is 10 seconds, or one second
 * per 1,000 open transactions if that is longer.
 */
export function transactionMetrics(coordinator: { status(): CoordinatorStatus }): Collector<CoordinatorStatus> {
  // Only a real `Coordinator` has `lifetime` and a store to count. The caller may pass any object with `status()`.
  const read = 'lifetime' in Object(coordinator) ? createStoreCounter(coordinator as Coordinator) : undefined;
  return collector<CoordinatorStatus & StoreReading>(
    () => ({ ...coordinator.status(), ...(read && { store: read() }) }),
    [...coordinatorGauges(), ...storeGauges()],
  );
}

/** The metrics of one coordinator. */
export function coordinatorGauges(): Metric<CoordinatorStatus>[] {
  return [
    gauge('quorate_transactions_running', 'Transactions that run here.', ({ running }) => running),
    gauge('quorate_transactions_waiting', 'Calls that wait for the end of a transaction.', ({ waiting }) => waiting),
    gauge(
      'quorate_transactions_missing',
      'Kinds of transactions that are due, but that no process defines.',
      ({ missing }) => missing.length,
    ),
    gauge(
      'quorate_transactions_store_up',
      'Whether the last call to the store was answered.',
      ({ storeProblem }) => storeProblem === null,
    ),
  ];
}

/** The metrics of all transactions in a store. */
export function storeGauges(): Metric<StoreReading>[] {
  return [
    gauge('quorate_transactions_counted', 'Whether the store could be counted.', ({ store }) =>
      store === undefined ? undefined : store !== null,
    ),
    gaugeByTransactionName('quorate_transactions_open', 'Transactions that have not ended.', ({ open }) => open),
    gaugeByTransactionName('quorate_transactions_stuck', 'Transactions that need attention.', ({ stuck }) => stuck),
    gaugeByTransactionName(
      'quorate_transactions_suspended',
      'Sagas that sleep or wait for an event.',
      ({ waiting = 0 }) => waiting,
    ),
    gaugeByTransactionName(
      'quorate_transactions_oldest_seconds',
      'The age of the oldest open transaction.',
      ({ oldestMs }) => oldestMs / 1000,
    ),
    gaugeByTransactionName(
      'quorate_transactions_overdue_seconds',
      'The longest wait of a due transaction for a coordinator.',
      ({ overdueMs }) => overdueMs / 1000,
    ),
  ];
}

function gaugeByTransactionName(
  name: string,
  help: string,
  read: (count: TransactionCount) => number,
): Metric<StoreReading> {
  return gauge(
    name,
    help,
    ['name'],
    ({ store }) => store?.counts.map((count): MetricRow => [count.name, read(count)]) ?? [],
  );
}

function createStoreCounter(coordinator: Coordinator): () => StoreReading['store'] {
  return countStore(coordinator.operator, () => coordinator.lifetime.isClosed, { clock: coordinator.lifetime.clock });
}

/** Counts a store's open transactions in the background. Returns a function that reads the latest counts. */
export function countStore(
  store: Pick<TransactionStore, 'count'>,
  isClosed: () => boolean,
  options: Pick<CountingOptions, 'clock' | 'everyMs' | 'signal'>,
): () => StoreReading['store'] {
  const read = countInBackground<StoreCounts>(
    {
      functionName: 'transactionMetrics',
      label: 'transactions',
      engine: 'the store',
      async count() {
        if (isClosed()) throw new ClosedError('the coordinator');
        return { counts: await store.count() };
      },
      // A count may read every open transaction, so the interval grows with their number.
      minPauseMs: ({ counts }) => counts.reduce((sum, { open }) => sum + open, 0),
    },
    // Ignore errors: coordinators report store failures, and `quorate_transactions_counted` shows them.
    { ...options, onError: () => {} },
  );
  return () => (isClosed() ? undefined : read());
}
