/**
 * Helpers that exercise a coordination store through its recipes (locks, id blocks and tasks), for the production
 * conformance cases.
 */
import { IdBlocks } from '../../../services/coordination/recipes/id-blocks.ts';
import { Mutex } from '../../../services/coordination/recipes/mutex.ts';
import { Tasks } from '../../../services/coordination/recipes/tasks/tasks.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import { assert, assertEqual } from './case.ts';
import type { StoreFixture } from './store-fixture.ts';

/** A no-op for `onError` or `log`, because the cases cause failures on purpose. */
export const IGNORE = (): void => {};

/** Creates the mutex for a case, with options that any engine accepts. */
export function createMutex(store: CoordinationStore, ttlMs: number, name = 'job'): Mutex {
  return new Mutex(store, name, { ttlMs, unsafe: true, onError: IGNORE });
}

/** Creates the task queue for a case, with options that any engine accepts. */
export function createTasks(store: CoordinationStore, ttlMs: number): Tasks {
  return new Tasks(store, 'work', { ttlMs, unsafe: true, maxTasks: 10_000_000, onError: IGNORE });
}

/** Adds tasks, and runs a worker until it has handled all of them. */
export async function runTasks(tasks: Tasks, ids: readonly string[]): Promise<void> {
  for (const id of ids) await tasks.add(id, null);
  const [remaining, allHandled, stop] = [new Set(ids), Promise.withResolvers<void>(), new AbortController()];
  const handler = ({ id }: { readonly id: string }): void =>
    void (remaining.delete(id) && remaining.size === 0 && allHandled.resolve());
  const working = tasks.work(handler, { signal: stop.signal });
  working.catch(allHandled.reject);
  await allHandled.promise;
  stop.abort();
  await working;
}

/** Exercises every kind of store request that locks, watches, ids and tasks make. */
export async function runsRecipes(fixture: StoreFixture): Promise<void> {
  const { ttlMs } = fixture;
  const [store, other] = [await fixture.open(), await fixture.open()];
  const lockQueue = await fixture.watch(other, createMutex(other, ttlMs).prefix);
  const owner = await createMutex(store, ttlMs).lock();
  const waiting = createMutex(other, ttlMs).run(({ token }) => token);
  waiting.catch(IGNORE); // awaited below, unless the case fails first
  await lockQueue.until(() => lockQueue.state.size === 2, 'a watch to show the owner and the waiter');
  if (store.caps.guards) await store.put('guarded', '1', { guard: owner });
  await owner.release();
  assert((await waiting) > owner.token, 'the next owner to have a higher token');

  const [first, second] = [store, other].map((client) => new IdBlocks(client, 'orders', { unsafe: true }));
  assertEqual('the first ids of two processes', [(await first!.take()).first, (await second!.take()).first], [1, 1001]);
  await runTasks(createTasks(store, ttlMs), ['a', 'b']);

  const nonRenewingClient = await fixture.openNonRenewing();
  await nonRenewingClient.put('mine', '1', { session: await nonRenewingClient.openSession({ ttlMs }) });
  await store.untilGone('mine');
}
