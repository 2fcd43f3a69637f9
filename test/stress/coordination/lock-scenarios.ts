/** Locks, semaphores and elections under load, with a store that is 5 ms away. */
import {
  createStore,
  Election,
  lockAll,
  Mutex,
  ReadWriteLock,
  Semaphore,
  unavailableError,
  type CoordinationStore,
  type LockOptions,
  type StoreEngine,
} from 'quorate/coordination';
import { unlessAborted } from '../../../src/core/waiting/index.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { clientOf } from '../../services/coordination/owners.ts';
import { Traffic } from '../traffic/harness.ts';

const ROUND_TRIP_MS = 5;
const WORK_MS = 20;

export interface Recipe {
  /** How many callers may work at once. */
  readonly permits: number;
  readonly take: (store: CoordinationStore, options: LockOptions, call: number) => Promise<AsyncDisposable>;
}

export function semaphoreOf(permits: number): Recipe {
  return { permits, take: (store, options) => new Semaphore(store, 'job', permits).acquire(options) };
}

export const RECIPES = {
  Mutex: { permits: 1, take: (store, options) => new Mutex(store, 'job').lock(options) },
  Election: { permits: 1, take: (store, options) => new Election(store, 'job').campaign(options) },
  ReadWriteLock: {
    permits: 1,
    take: (store, options, call) => new ReadWriteLock(store, 'job')[call % 2 === 0 ? 'read' : 'write'].lock(options),
  },
  lockAll: { permits: 1, take: (store, options) => lockAll([new Mutex(store, 'a'), new Mutex(store, 'b')], options) },
  Semaphore: semaphoreOf(3),
} satisfies Record<string, Recipe>;

/** A fault of one process's link. `slow`: requests take ten times as long. `hangs`: they time out after 500 ms. */
export type LinkFault = 'slow' | 'refuses' | 'hangs';

function connect(traffic: Traffic, engine: StoreEngine, faultOf?: () => LinkFault | null): CoordinationStore {
  const { clock, random } = traffic;
  const exchange = async <Result>(request: () => Promise<Result>): Promise<Result> => {
    const fault = faultOf?.() ?? null;
    await traffic.delay(fault === 'hangs' ? 500 : ROUND_TRIP_MS * (fault === 'slow' ? 9.5 : 0.5));
    if (fault === 'refuses' || fault === 'hangs') throw unavailableError('memory', 'it is cut off');
    return request().finally(() => traffic.delay(ROUND_TRIP_MS / 2));
  };
  const send = <Result>(request: () => Promise<Result>, signal?: AbortSignal): Promise<Result> =>
    unlessAborted(exchange(request), signal);
  const client: StoreEngine = {
    ...clientOf(engine, clock),
    get: (key, signal) => send(() => engine.get(key), signal),
    list: (prefix, signal) => send(() => engine.list(prefix), signal),
    put: (key, value, conditions, signal) => send(() => engine.put(key, value, conditions), signal),
    delete: (key, conditions) => send(() => engine.delete(key, conditions)),
    subscribe: (prefix, push, gap) =>
      send(() => engine.subscribe!(prefix, (change) => void clock.after(ROUND_TRIP_MS / 2, () => push(change)), gap)),
  };
  return createStore(client, { random, onError: () => {} });
}

interface Contention {
  readonly processes: number;
  /** The rate of calls, as a multiple of the capacity. */
  readonly load: number;
  readonly timeoutMs: number;
  readonly durationMs: number;
}

/**
 * Offers calls, and measures them once the first have timed out. `usedCapacity` is 1 if each permit is handed over in
 * four round trips.
 */
export async function contend(
  { permits, take }: Recipe,
  { processes, load, timeoutMs, durationMs }: Contention,
): Promise<{ usedCapacity: number; usefulShare: number; mostHolders: number; keysLeft: number }> {
  const traffic = new Traffic();
  const engine = new MemoryEngine(traffic.clock);
  const stores = Array.from({ length: processes }, () => connect(traffic, engine));
  const capacity = (permits * 1000) / (WORK_MS + 4 * ROUND_TRIP_MS);
  let [calls, grants, holders, mostHolders] = [0, 0, 0, 0];
  const call = async (): Promise<void> => {
    const grant = await take(stores[Math.floor(traffic.random() * processes)]!, { timeoutMs }, calls++);
    grants++;
    mostHolders = Math.max(mostHolders, ++holders);
    await traffic.delay(WORK_MS);
    holders--;
    await grant[Symbol.asyncDispose]();
  };
  const perSecond = load * capacity;
  await traffic.offer({ perSecond, durationMs: timeoutMs + 2 * WORK_MS }, call);
  grants = 0;
  const outcomes = await traffic.offer({ perSecond, durationMs }, call);
  const usedCapacity = (grants * 1000) / durationMs / capacity;
  await traffic.clock.run(timeoutMs + 1000);
  const keysLeft = (await engine.list('')).entries.length;
  return { usedCapacity, usefulShare: outcomes.usefulShare, mostHolders, keysLeft };
}

/**
 * Offers twice the capacity to four processes, of which the first has a faulty link for `durationMs`. Measures the used
 * capacity during the fault and from a second after it, and the first process's share of those later grants.
 */
export async function surviveFault(
  { permits, take }: Recipe,
  fault: LinkFault,
  { timeoutMs, durationMs }: Pick<Contention, 'timeoutMs' | 'durationMs'>,
): Promise<{ during: number; after: number; recoveredShare: number }> {
  const traffic = new Traffic();
  const engine = new MemoryEngine(traffic.clock);
  let isFaulty = true;
  const stores = [0, 1, 2, 3].map((index) => connect(traffic, engine, () => (isFaulty && index === 0 ? fault : null)));
  const capacity = (permits * 1000) / (WORK_MS + 4 * ROUND_TRIP_MS);
  const winners: number[] = [];
  let calls = 0;
  const measure = async (ms: number): Promise<number> => {
    winners.length = 0;
    await traffic.offer({ perSecond: 2 * capacity, durationMs: ms }, async () => {
      const index = Math.floor(traffic.random() * stores.length);
      const grant = await take(stores[index]!, { timeoutMs }, calls++);
      winners.push(index);
      await traffic.delay(WORK_MS);
      await grant[Symbol.asyncDispose]();
    });
    return (winners.length * 1000) / ms / capacity;
  };
  const during = await measure(durationMs);
  isFaulty = false;
  await measure(1000);
  const after = await measure(durationMs);
  return { during, after, recoveredShare: winners.filter((index) => index === 0).length / winners.length };
}
