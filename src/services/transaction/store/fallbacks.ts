/** Emulates the optional methods of `TransactionStore` with the required ones, for stores that lack them. */
import type { AwaitedRecords, TransactionChange, TransactionStore } from './store.ts';

/** How long an event can stay unseen after a crash in {@link suspendByUpdates}. */
const RECHECK_MS = 3_600_000;

/** Limits the concurrent reads of {@link wokenByReads}, which could delay a lease renewal. */
const MAX_CONCURRENT_READS = 20;

/**
 * Emulates `suspend`, which releases a transaction until a record named in `wakeOn` exists. The emulation is not
 * atomic, so the wait is capped at `RECHECK_MS`.
 */
export async function suspendByUpdates(
  store: TransactionStore,
  id: string,
  token: number,
  change: TransactionChange,
  wakeOn: readonly string[],
): Promise<boolean> {
  if (!(await store.update(id, token, { ...change, dueInMs: Math.min(change.dueInMs ?? 0, RECHECK_MS) }))) return false;
  if ((await readWokenIds(store, [{ id, wakeOn }])).length > 0) await store.update(id, token, { dueInMs: 0 });
  return true;
}

/**
 * Returns the ids of the transactions for which an awaited record exists. Uses the store's `woken` method if it has
 * one.
 */
export function readWokenIds(store: TransactionStore, waits: AwaitedRecords): Promise<readonly string[]> {
  return store.woken?.(waits) ?? wokenByReads(store, waits);
}

/** Emulates `woken` by reading each transaction. */
export async function wokenByReads(store: TransactionStore, waits: AwaitedRecords): Promise<string[]> {
  const woken: string[] = [];
  const read = async ({ id, wakeOn }: AwaitedRecords[number]): Promise<void> => {
    if ((await store.get(id))?.steps.some(({ name }) => wakeOn.includes(name))) woken.push(id);
  };
  for (let offset = 0; offset < waits.length; offset += MAX_CONCURRENT_READS)
    await Promise.all(waits.slice(offset, offset + MAX_CONCURRENT_READS).map(read));
  return woken;
}

/** Emulates `overdueNames` with the store's counts. */
export async function overdueNamesByCount(store: TransactionStore, overdueMs: number): Promise<string[]> {
  return (await store.count()).filter((count) => count.overdueMs > overdueMs).map(({ name }) => name);
}
