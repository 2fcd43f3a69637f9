/** Graceful shutdown of a store: the work that runs on it ends before its sessions do. */
import { ClosedError, TimeoutError } from '../../core/errors.ts';
import { CLOSE_MS, DRAIN_MS, drainTogether, workOf } from '../../core/waiting/work.ts';
import { createStoreReporter } from './background.ts';
import { internalsOf } from './internals.ts';
import type { CoordinationStore } from './store.ts';

/** Asks the leaders to stop now, so that they have the whole drain, however long other work takes. */
export function beginDrain(store: CoordinationStore): void {
  internalsOf(store).draining.abort(new ClosedError('the store'));
}

/** Whether locks or background work are still active on the store, and no drain has started yet. */
export function needsDrain(store: CoordinationStore): boolean {
  const holders = internalsOf(store).holders;
  return !holders.isDraining && (!holders.isIdle || workOf([store]).length > 0);
}

/** Waits for the work of `owners`, such as tasks and shards, and then for lock holders, since that work may take locks. */
export async function drainStore(
  store: CoordinationStore,
  owners: readonly unknown[] = [store],
  deadline = store.clock.now() + DRAIN_MS,
): Promise<void> {
  await drainTogether(workOf(owners));
  internalsOf(store).drained.abort(new ClosedError('the store'));
  const report = createStoreReporter(store, {}, 'the store closes while a function still runs under its lock');
  for (const key of await internalsOf(store).holders.drain(store.clock, deadline))
    report(new TimeoutError(`the request to stop the work under ${key}`, DRAIN_MS + CLOSE_MS));
}
