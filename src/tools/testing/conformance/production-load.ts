import { systemClock } from '../../../base/core/system.js';
import { pause } from '../../../base/waiting/index.js';
import type { Grant } from '../../../services/coordination/recipes/grant.js';
import { holds } from './case.js';
import { mutexOf, QUIET, runTasks, tasksOf } from './production-recipes.js';
import type { StoreBench, StorePlace } from './store-bench.js';

/** Storage that counts the requests of its clients. */
export interface CountedPlace extends StorePlace {
  /** How many requests the clients of this storage have sent to the engine so far. */
  requests(): number | Promise<number>;
}

/** A TTL long enough that a busy machine does not lose a lock. */
const PATIENT_TTL_MS = 15_000;

/** The number of concurrent calls used to create the load. */
const AT_ONCE = 32;

const DAY_MS = 86_400_000;

/**
 * Checks that a lock handover costs about as many requests with ten times the waiters, which are spread over two
 * clients.
 */
export async function handsOverAtOneCost(bench: StoreBench, place: CountedPlace, waiters: number): Promise<void> {
  const locks = [await bench.open(), await bench.open()].map((store) => mutexOf(store, PATIENT_TTL_MS));
  let owners = 0;
  const work = async (): Promise<void> => {
    holds(++owners === 1, 'one owner at a time');
    await pause(systemClock, 0);
    owners--;
  };
  const cost = (count: number): Promise<number> =>
    requestsOfEach(place, count, () => Promise.all(Array.from({ length: count }, (_, n) => locks[n % 2]!.run(work))));
  sameCost('a hand-over', await cost(Math.ceil(waiters / 10)), await cost(waiters));
}

/**
 * Checks that a client can still renew and release its own lock while it waits for many locks that another client
 * holds.
 */
export async function renewsBesideWaiters(bench: StoreBench, waiters: number): Promise<void> {
  const [holder, waiter] = [await bench.open(), await bench.open()];
  const own = await mutexOf(waiter, PATIENT_TTL_MS).lock();
  const held: Grant[] = [];
  await inTurns(0, waiters, async (n) => void held.push(await mutexOf(holder, PATIENT_TTL_MS, `job-${n}`).lock()));
  const all = Promise.all(held.map((_, n) => mutexOf(waiter, PATIENT_TTL_MS, `job-${n}`).run(() => {})));
  all.catch(QUIET); // awaited below, unless the case fails first
  const countPlaces = async (): Promise<number> => (await holder.list('locks/job-')).entries.length;
  while ((await countPlaces()) < 2 * waiters) await pause(systemClock, 1000);
  for (const before = own.validUntil; own.validUntil === before; own.requireHeld()) await pause(systemClock, 100);
  own.requireHeld();
  await own.release();
  await mutexOf(holder, PATIENT_TTL_MS).run(() => {});
  await inTurns(0, waiters, (n) => held[n]!.release());
  await all;
}

/** Checks that a due task costs the same number of requests when ten times as many tasks are scheduled for tomorrow. */
export async function runsTasksAtOneCost(bench: StoreBench, place: CountedPlace, backlog: number): Promise<void> {
  const tasks = tasksOf(await bench.open(), PATIENT_TTL_MS);
  const tomorrow = systemClock.wall() + DAY_MS;
  const cost = async (from: number, to: number): Promise<number> => {
    await inTurns(from, to, (n) => tasks.add(`later-${n}`, null, { runAt: tomorrow + 1000 * n }));
    const ids = Array.from({ length: 20 }, (_, n) => `now-${to}-${n}`);
    return requestsOfEach(place, ids.length, () => runTasks(tasks, ids));
  };
  const tenth = Math.ceil(backlog / 10);
  sameCost('a task', await cost(0, tenth), await cost(tenth, backlog));
}

async function requestsOfEach(place: CountedPlace, count: number, action: () => Promise<unknown>): Promise<number> {
  const before = await place.requests();
  await action();
  return ((await place.requests()) - before) / count;
}

/**
 * Allows a factor of two, because renewals, polls and races add requests. A cost proportional to the load would be ten
 * times higher.
 */
function sameCost(what: string, atTenth: number, atFull: number): void {
  holds(atTenth > 0, 'requests to be counted');
  holds(atFull <= 2 * atTenth, `${what} to take about ${atTenth} requests, as at a tenth of the load`, atFull);
}

async function inTurns(from: number, to: number, action: (n: number) => Promise<unknown>): Promise<void> {
  let next = from;
  const take = async (): Promise<void> => {
    while (next < to) await action(next++);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, take));
}
