/**
 * Load cases for a coordination store: locks and tasks must keep working at about the same cost in requests as the load
 * grows. A "place" is the storage that one test case runs against.
 */
import { systemClock } from '../../../core/system.ts';
import { sleep } from '../../../core/waiting/index.ts';
import type { Grant } from '../../../services/coordination/recipes/grant.ts';
import { assert } from './case.ts';
import { createMutex, IGNORE, runTasks, createTasks } from './production-recipes.ts';
import type { StoreFixture, StorePlace } from './store-fixture.ts';

/** Storage that counts the requests of its clients. */
export interface CountedPlace extends StorePlace {
  /** How many requests the clients of this storage have sent to the engine so far. */
  requests(): number | Promise<number>;
}

/** A TTL long enough that a busy machine does not lose a lock. */
const LONG_TTL_MS = 15_000;

/** The number of concurrent calls used to create the load. */
const CONCURRENCY = 32;

const DAY_MS = 86_400_000;

/**
 * Checks that the number of requests per lock handover stays about the same with ten times as many waiters (no
 * thundering herd). The waiters are spread over two clients.
 */
export async function checkHandoverCost(fixture: StoreFixture, storage: CountedPlace, waiters: number): Promise<void> {
  const locks = [await fixture.open(), await fixture.open()].map((store) => createMutex(store, LONG_TTL_MS));
  let owners = 0;
  const work = async (): Promise<void> => {
    assert(++owners === 1, 'one owner at a time');
    await sleep(systemClock, 0);
    owners--;
  };
  const cost = (count: number): Promise<number> =>
    requestsPerItem(storage, count, () =>
      Promise.all(Array.from({ length: count }, (_, n) => locks[n % 2]!.run(work))),
    );
  assertConstantCost('a lock handover', await cost(Math.ceil(waiters / 10)), await cost(waiters));
}

/**
 * Checks that a client can still renew and release its own lock while it waits for many locks that another client
 * holds.
 */
export async function checkRenewalUnderLoad(fixture: StoreFixture, waiters: number): Promise<void> {
  const [holder, waiter] = [await fixture.open(), await fixture.open()];
  const ownLock = await createMutex(waiter, LONG_TTL_MS).lock();
  const grants: Grant[] = [];
  await runConcurrently(
    0,
    waiters,
    async (n) => void grants.push(await createMutex(holder, LONG_TTL_MS, `job-${n}`).lock()),
  );
  const allAcquired = Promise.all(grants.map((_, n) => createMutex(waiter, LONG_TTL_MS, `job-${n}`).run(() => {})));
  allAcquired.catch(IGNORE); // awaited below, unless the case fails first
  const countQueueEntries = async (): Promise<number> => (await holder.list('locks/job-')).entries.length;
  while ((await countQueueEntries()) < 2 * waiters) await sleep(systemClock, 1000);
  for (const before = ownLock.validUntil; ownLock.validUntil === before; ownLock.requireHeld())
    await sleep(systemClock, 100);
  ownLock.requireHeld();
  await ownLock.release();
  await createMutex(holder, LONG_TTL_MS).run(() => {});
  await runConcurrently(0, waiters, (n) => grants[n]!.release());
  await allAcquired;
}

/** Checks that a due task costs the same number of requests when ten times as many tasks are scheduled for tomorrow. */
export async function checkTaskCost(fixture: StoreFixture, storage: CountedPlace, backlog: number): Promise<void> {
  const tasks = createTasks(await fixture.open(), LONG_TTL_MS);
  const tomorrow = systemClock.wall() + DAY_MS;
  const cost = async (from: number, to: number): Promise<number> => {
    await runConcurrently(from, to, (n) => tasks.add(`later-${n}`, null, { runAt: tomorrow + 1000 * n }));
    const ids = Array.from({ length: 20 }, (_, n) => `now-${to}-${n}`);
    return requestsPerItem(storage, ids.length, () => runTasks(tasks, ids));
  };
  const tenth = Math.ceil(backlog / 10);
  assertConstantCost('a task', await cost(0, tenth), await cost(tenth, backlog));
}

async function requestsPerItem(storage: CountedPlace, count: number, action: () => Promise<unknown>): Promise<number> {
  const before = await storage.requests();
  await action();
  return ((await storage.requests()) - before) / count;
}

/**
 * Asserts that an operation takes about as many requests at full load as at a tenth of the load. Allows a factor of
 * two, because renewals, polls and races add requests; a cost proportional to the load would be ten times higher.
 */
function assertConstantCost(operation: string, atTenth: number, atFull: number): void {
  assert(atTenth > 0, 'requests to be counted');
  assert(atFull <= 2 * atTenth, `${operation} to take about ${atTenth} requests, as at a tenth of the load`, atFull);
}

async function runConcurrently(from: number, to: number, action: (n: number) => Promise<unknown>): Promise<void> {
  let next = from;
  const worker = async (): Promise<void> => {
    while (next < to) await action(next++);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, worker));
}
