import { isQuorateError } from '../../../base/core/errors.js';
import { systemClock } from '../../../base/core/system.js';
import { waitAtMost } from '../../../base/waiting/index.js';
import { Fence } from '../../../services/coordination/recipes/fence.js';
import type { Grant } from '../../../services/coordination/recipes/grant.js';
import { IdBlocks } from '../../../services/coordination/recipes/id-blocks.js';
import type { CoordinationStore } from '../../../services/coordination/store.js';
import { retryCall } from '../../../services/coordination/waits.js';
import { holds } from './case.js';
import { mutexOf, QUIET } from './production-recipes.js';
import { texts, type Follower, type StoreBench, type StorePlace } from './store-bench.js';

/**
 * The servers of a case that injects a failure. Clients from `open` connect to a server that keeps working, if there is
 * one.
 */
export interface DisruptedPlace extends StorePlace {
  /** Connects a client through the server or agent that `disrupt` will make fail. @defaultValue the same as `open` */
  openExposed?(): CoordinationStore | Promise<CoordinationStore>;
  /** Causes the failure. */
  disrupt(): void | Promise<void>;
  /** Restores what the client from `openExposed` needs to work again. @defaultValue nothing is restored */
  heal?(): void | Promise<void>;
}

/**
 * Checks locks, ids and watches across a failure. The affected client holds a lock, allocates ids and watches keys,
 * while another client waits for the lock.
 */
export async function survives(
  bench: StoreBench,
  place: DisruptedPlace,
  { losesData }: { readonly losesData: boolean },
): Promise<void> {
  const exposed = bench.keep(await (place.openExposed?.() ?? place.open()));
  const other = await bench.open();
  for (const name of 'abcdefgh') await other.put(`watched/${name}`, 'before');
  const follower = await bench.follow(exposed, 'watched/');
  const ids = new IdBlocks(exposed, 'orders', { log: QUIET });
  const { last } = await ids.take();
  const owner = await mutexOf(exposed, bench.ttlMs).lock();
  const next = waitBehind(owner, other, bench.ttlMs);
  next.catch(() => {}); // awaited below, unless the case fails first
  await untilQueued(bench, other);

  await place.disrupt();
  await waitAtMost({ clock: systemClock, timeoutMs: bench.ttlMs + bench.maxExpiryDelayMs }, next);
  await place.heal?.();
  await owner.release();
  const { grant, overlapMs } = await next;

  if (!losesData && other.caps.keepsTtl !== false)
    holds(overlapMs <= 0, 'no ms left of the validUntil of the old owner when the next owner has the lock', overlapMs);
  if (other.caps.fencing !== 'none') checkTokens(owner, grant, losesData);
  await grant.release();
  await lockInTurn([exposed, other, await bench.open(), exposed], bench.ttlMs);
  await checkIds(exposed, ids, last, losesData);
  await checkWatch(other, follower);
}

async function waitBehind(
  owner: Grant,
  store: CoordinationStore,
  ttlMs: number,
): Promise<{ readonly grant: Grant; readonly overlapMs: number }> {
  const grant = await mutexOf(store, ttlMs).lock();
  return { grant, overlapMs: owner.validUntil - systemClock.now() };
}

async function untilQueued(bench: StoreBench, store: CoordinationStore): Promise<void> {
  const places = await bench.follow(store, mutexOf(store, bench.ttlMs).prefix);
  await places.until(() => places.state.size >= 2, 'the second process to wait for the lock');
}

function checkTokens(owner: Grant, next: Grant, losesData: boolean): void {
  const seen = [owner, next].map(({ token, cluster }) => ({ token, cluster }));
  const isOther = owner.cluster !== next.cluster;
  if (losesData) holds(isOther || next.token > owner.token, 'a higher token, or one of another cluster', seen);
  else holds(!isOther && next.token > owner.token, 'a higher token of the same cluster', seen);
}

/** Checks that old and new clients can each take the lock, with tokens that a fence accepts. */
async function lockInTurn(stores: readonly CoordinationStore[], ttlMs: number): Promise<void> {
  const fence = new Fence();
  for (const store of stores) await mutexOf(store, ttlMs).run((grant) => fence.check(grant));
}

async function checkIds(store: CoordinationStore, ids: IdBlocks, last: number, losesData: boolean): Promise<void> {
  try {
    const { first } = await retryCall(store, undefined, () => ids.take());
    holds(first > last, `an id above ${last}`, first);
  } catch (error) {
    const mayGoBack = losesData || store.caps.fencing === 'none';
    if (!mayGoBack || !isQuorateError(error, 'went-back')) throw error;
  }
}

async function checkWatch(writer: CoordinationStore, follower: Follower): Promise<void> {
  await retryCall(writer, undefined, () => writer.delete('watched/a'));
  await retryCall(writer, undefined, () => writer.put('watched/z', 'after'));
  const there = texts((await retryCall(writer, undefined, () => writer.list('watched/'))).entries).join();
  const shown = (): string[] => Array.from(follower.state, ([key, text]) => `${key}=${text}`).sort();
  await follower.until(() => shown().join() === there, 'an earlier watch to show the current keys');
}
