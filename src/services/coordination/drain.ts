/** Graceful shutdown of a store: the work that runs on it ends before its sessions do. */
import { sharedWeakMap } from '../../base/core/copies.js';
import { DRAIN_MS, drainTogether, workOf } from '../../base/waiting/work.js';
import { LockHolders } from './recipes/holders.js';
import type { CoordinationStore } from './store.js';

const holdersByStore = /* @__PURE__ */ sharedWeakMap<CoordinationStore, LockHolders>('lockHolders');

export function holdersOf(store: CoordinationStore): LockHolders {
  if (!holdersByStore.has(store)) holdersByStore.set(store, new LockHolders());
  return holdersByStore.get(store)!;
}

/** Whether locks or background work are still active on the store, and no drain has started yet. */
export function needsDrain(store: CoordinationStore): boolean {
  const holders = holdersOf(store);
  return !holders.isDraining && (!holders.isIdle || workOf([store]).length > 0);
}

/** Waits for the work of `owners`, such as tasks and shards, and then for lock holders, since that work may take locks. */
export async function drainStore(
  store: CoordinationStore,
  owners: readonly unknown[] = [store],
  deadline = store.clock.now() + DRAIN_MS,
): Promise<void> {
  await drainTogether(workOf(owners));
  await holdersOf(store).drain(store.clock, deadline);
}
