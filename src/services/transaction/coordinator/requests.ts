/*
 * Changes to a transaction by a process that has not claimed it.
 *
 * A request that wakes a transaction first stores a record, and then checks whether the claim was released. The owner
 * does the same in the opposite order (`SagaLedger.releaseClaim`), so at least one of the two sees the other.
 */
import { QuorateError } from '../../../core/errors.ts';
import { asOneCall } from '../../../core/outcome.ts';
import { SUSPENSION, RETRY } from '../records.ts';
import {
  hasEnded,
  type NewTransaction,
  type TransactionRecord,
  type TransactionChange,
  type TransactionHistory,
  type TransactionStore,
} from '../store/store.ts';
import { updateAndWake } from '../store/wakes.ts';
import type { SuspensionRecord } from './history.ts';
import type { CoordinatorSettings } from './options.ts';
import { traceRecords } from './traced.ts';

/**
 * Stores a transaction for another process to run, with a suspension record showing that no step has begun. Without
 * that record, a worker must assume that an earlier owner crashed after running steps. It could then not abort when a
 * service refuses the pivot (the step that cannot be undone), since the pivot might have succeeded earlier.
 *
 * @returns the transaction that already has this id, if there is one
 */
export async function enqueue(
  { store, leaseMs }: CoordinatorSettings,
  transaction: Omit<NewTransaction, 'dueInMs'>,
  sagaTimeoutMs?: number,
  traceparent?: string,
): Promise<TransactionRecord | null> {
  const existing = await store.create({ ...transaction, dueInMs: leaseMs });
  if (existing !== null) return existing;
  const steps = [
    {
      name: `${SUSPENSION}1`,
      value: JSON.stringify({ attempts: 0, steps: [], sagaTimeoutMs } satisfies SuspensionRecord),
    },
    ...traceRecords(traceparent),
  ];
  // On failure, the transaction starts when the lease expires.
  await updateAndWake(store, transaction.id, 1, { steps, dueInMs: 0 }).catch(() => {});
  return null;
}

/**
 * Applies a read-modify-write change to a transaction, retrying on conflict.
 *
 * @param names - the step records that `changeOf` needs, if not all
 * @returns the transaction before the change
 */
export async function changeTransaction(
  store: TransactionStore,
  id: string,
  changeOf: (current: TransactionHistory) => TransactionChange | null,
  names?: readonly string[],
): Promise<TransactionHistory> {
  for (let attempt = 0; attempt < 10; attempt++) {
    const current = await store.get(id, names);
    if (current === null) throw unknownTransaction(id);
    const change = changeOf(current);
    if (change === null || (await updateAndWake(store, current.id, current.token, change))) return current;
  }
  throw new QuorateError('conflict', `transaction ${id} keeps changing; try again`);
}

/** Skips a transaction's current backoff, or its next one if the transaction is running. */
export async function requestRetry(store: TransactionStore, id: string): Promise<void> {
  const dueNow = { dueInMs: 0, attempts: 0 };
  await asOneCall(undefined, async (write) => {
    const before = await write(
      changeTransaction(store, id, ({ state, owner, token }) => {
        if (hasEnded(state)) return null;
        return owner === null ? dueNow : { steps: [{ name: `${RETRY}${token}`, value: '' }] };
      }),
    );
    if (before.owner !== null) await changeTransaction(store, id, (current) => (isSuspended(current) ? dueNow : null));
  });
}

export function isSuspended({ owner, dueInMs }: TransactionHistory): boolean {
  return owner === null && dueInMs !== null && dueInMs > 0;
}

export function unknownTransaction(id: string): QuorateError {
  const message = `there is no transaction ${id}; it may have been deleted after its end`;
  return new QuorateError('unknown-transaction', message);
}
