/**
 * Checks that a coordination store keeps its guarantees while a server fails. A "place" is the set of servers that one
 * test case runs against.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { systemClock } from '../../../core/system.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import { Fence } from '../../../services/coordination/recipes/fence.ts';
import type { Grant } from '../../../services/coordination/recipes/grant.ts';
import { IdBlocks } from '../../../services/coordination/recipes/id-blocks.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import { retryCall } from '../../../services/coordination/waits.ts';
import { assert } from './case.ts';
import { createMutex, IGNORE } from './production-recipes.ts';
import { formatEntries, type WatchRecorder, type StoreFixture, type StorePlace } from './store-fixture.ts';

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
export async function checkDisruption(
  fixture: StoreFixture,
  servers: DisruptedPlace,
  { losesData }: { readonly losesData: boolean },
): Promise<void> {
  const affectedClient = fixture.track(await (servers.openExposed?.() ?? servers.open()));
  const other = await fixture.open();
  for (const name of 'abcdefgh') await other.put(`watched/${name}`, 'before');
  const watcher = await fixture.watch(affectedClient, 'watched/');
  const ids = new IdBlocks(affectedClient, 'orders', { log: IGNORE });
  const { last } = await ids.take();
  const owner = await createMutex(affectedClient, fixture.ttlMs).lock();
  const next = waitForHandover(owner, other, fixture.ttlMs);
  next.catch(() => {}); // awaited below, unless the case fails first
  await untilQueued(fixture, other);

  await servers.disrupt();
  await waitAtMost({ clock: systemClock, timeoutMs: fixture.ttlMs + fixture.maxExpiryDelayMs }, next);
  await servers.heal?.();
  await owner.release();
  const { grant, overlapMs } = await next;

  if (!losesData && other.caps.keepsTtl !== false)
    assert(
      overlapMs <= 0,
      'the validUntil of the old owner to have passed when the next owner gets the lock',
      overlapMs,
    );
  if (other.caps.fencing !== 'none') checkTokens(owner, grant, losesData);
  await grant.release();
  await lockInTurn([affectedClient, other, await fixture.open(), affectedClient], fixture.ttlMs);
  await checkIds(affectedClient, ids, last, losesData);
  await checkWatch(other, watcher);
}

/**
 * Waits for the lock that `owner` holds. A positive `overlapMs` means that the old owner still considered its grant
 * valid when the new owner got the lock.
 */
async function waitForHandover(
  owner: Grant,
  store: CoordinationStore,
  ttlMs: number,
): Promise<{ readonly grant: Grant; readonly overlapMs: number }> {
  const grant = await createMutex(store, ttlMs).lock();
  return { grant, overlapMs: owner.validUntil - systemClock.now() };
}

async function untilQueued(fixture: StoreFixture, store: CoordinationStore): Promise<void> {
  const lockQueue = await fixture.watch(store, createMutex(store, fixture.ttlMs).prefix);
  await lockQueue.until(() => lockQueue.state.size >= 2, 'the second process to wait for the lock');
}

/**
 * Checks that the next owner has a higher fencing token. After data loss, a token with a different cluster id is
 * accepted too.
 */
function checkTokens(owner: Grant, next: Grant, losesData: boolean): void {
  const seen = [owner, next].map(({ token, cluster }) => ({ token, cluster }));
  const isOtherCluster = owner.cluster !== next.cluster;
  if (losesData)
    assert(isOtherCluster || next.token > owner.token, 'a higher token, or a token from another cluster', seen);
  else assert(!isOtherCluster && next.token > owner.token, 'a higher token of the same cluster', seen);
}

/** Checks that old and new clients can each take the lock, with tokens that a fence accepts. */
async function lockInTurn(stores: readonly CoordinationStore[], ttlMs: number): Promise<void> {
  const fence = new Fence();
  for (const store of stores) await createMutex(store, ttlMs).run((grant) => fence.check(grant));
}

async function checkIds(store: CoordinationStore, ids: IdBlocks, last: number, losesData: boolean): Promise<void> {
  try {
    const { first } = await retryCall(store, undefined, () => ids.take());
    assert(first > last, `an id above ${last}`, first);
  } catch (error) {
    const mayRegress = losesData || store.caps.fencing === 'none';
    if (!mayRegress || !isQuorateError(error, 'went-back')) throw error;
  }
}

async function checkWatch(writer: CoordinationStore, watcher: WatchRecorder): Promise<void> {
  await retryCall(writer, undefined, () => writer.delete('watched/a'));
  await retryCall(writer, undefined, () => writer.put('watched/z', 'after'));
  const expected = formatEntries((await retryCall(writer, undefined, () => writer.list('watched/'))).entries).join();
  const watchedEntries = (): string[] => Array.from(watcher.state, ([key, text]) => `${key}=${text}`).sort();
  await watcher.until(() => watchedEntries().join() === expected, 'an earlier watch to show the current keys');
}
