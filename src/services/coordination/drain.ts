/** Graceful shutdown of a store: the work that runs on it ends before its sessions do. */
import { sharedWeakMap } from '../../base/core/copies.ts';
import { ClosedError, TimeoutError } from '../../base/core/errors.ts';
import { CLOSE_MS, DRAIN_MS, drainTogether, workOf } from '../../base/waiting/work.ts';
import { createStoreReporter } from './background.ts';
import { LockHolders } from './recipes/holders.ts';
import type { CoordinationStore } from './store.ts';

const holdersByStore = /* @__PURE__ */ sharedWeakMap<CoordinationStore, LockHolders>('lockHolders');

export function holdersOf(store: CoordinationStore): LockHolders {
  return holdersByStore.getOrInsertComputed(store, () => new LockHolders());
}

/** The moments of a store's closing that the recipes on it follow. */
interface ClosingSignals {
  /** Aborts when the store or its app begins to close. */
  readonly draining: AbortController;
  /** Aborts when the tasks, jobs and other work have drained, and only the holders of locks remain. */
  readonly drained: AbortController;
  /** Aborts when the store refuses calls. Everything that was opened on it must then end. */
  readonly closed: AbortController;
}

const signalsByStore = /* @__PURE__ */ sharedWeakMap<CoordinationStore, ClosingSignals>('closingSignals');

export function closingOf(store: CoordinationStore): ClosingSignals {
  return signalsByStore.getOrInsertComputed(store, () => ({
    draining: new AbortController(),
    drained: new AbortController(),
    closed: new AbortController(),
  }));
}

/** Asks the leaders to stop now, so that they have the whole drain, however long other work takes. */
export function beginDrain(store: CoordinationStore): void {
  closingOf(store).draining.abort(new ClosedError('the store'));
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
  closingOf(store).drained.abort(new ClosedError('the store'));
  const report = createStoreReporter(store, {}, 'the store closes while a function still runs under its lock');
  for (const key of await holdersOf(store).drain(store.clock, deadline))
    report(new TimeoutError(`the request to stop the work under ${key}`, DRAIN_MS + CLOSE_MS));
}
