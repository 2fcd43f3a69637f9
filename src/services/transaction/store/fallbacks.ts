import type { TransactionChange, TransactionStore } from './store.js';

/** How long an event can stay unseen after a crash in {@link suspendByUpdates}. */
const RECHECK_MS = 3_600_000;

/** `suspend` for a store that lacks it. This is not atomic, so the wait is cut short. */
export async function suspendByUpdates(
  store: TransactionStore,
  id: string,
  token: number,
  change: TransactionChange,
  wakeOn: readonly string[],
): Promise<boolean> {
  if (!(await store.update(id, token, { ...change, dueInMs: Math.min(change.dueInMs ?? 0, RECHECK_MS) }))) return false;
  const found = await store.get(id);
  if (found?.steps.some(({ name }) => wakeOn.includes(name))) await store.update(id, token, { dueInMs: 0 });
  return true;
}

/** `overdueNames` for a store that lacks it. */
export async function overdueNamesByCount(store: TransactionStore, overdueMs: number): Promise<string[]> {
  return (await store.count()).filter((count) => count.overdueMs > overdueMs).map(({ name }) => name);
}
