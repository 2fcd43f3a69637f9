/** Implements `store.watch` on top of what an engine offers: a change history, pushed changes, or polling. */
import type { Clock } from '../../core/clock.ts';
import { sharedSymbol } from '../../core/copies.ts';
import type { Report } from '../../core/report.ts';
import { WakeablePause } from '../../core/waiting/index.ts';
import type { StoreEngine } from './engine.ts';
import { OwnWrites } from './own-writes.ts';
import type { CoordinationStore, Listing, WatchEvent } from './store.ts';
import { backOffAfter, retryWatch } from './waits.ts';

/** A single change, as an engine reports it. */
export type StoreChange = Exclude<WatchEvent, { readonly type: 'resync' }>;

/**
 * The changes after a revision.
 *
 * @group Inner
 */
export interface ChangesAfter {
  /** The changes, in order; `null` if the engine no longer has all of them. */
  readonly changes: readonly StoreChange[] | null;
  /** The answer includes all changes up to this revision. */
  readonly revision: bigint;
}

/** The parameters of a running watch. */
interface Watch {
  readonly store: CoordinationStore;
  readonly engine: StoreEngine;
  readonly prefix: string;
  readonly signal: AbortSignal;
  /** Receives the errors of prolonged outages. */
  readonly report: Report;
  /** The store tells each member of this set of its writes. */
  readonly ownWrites: Set<OwnWrites>;
}

type Events = AsyncGenerator<WatchEvent, never, undefined>;

/** The revision of a change. */
export function revisionOf(change: StoreChange): bigint {
  return change.type === 'put' ? change.entry.revision : change.revision;
}

const HAS_MORE = /* @__PURE__ */ sharedSymbol('hasMoreInBatch');

/** Whether more events of the same batch follow. A consumer that rebuilds a list can then wait for the last one. */
export function hasMoreInBatch(event: WatchEvent): boolean {
  return HAS_MORE in event;
}

/**
 * Marks all but the last change of a batch for {@link hasMoreInBatch}. Marks copies, since an engine may pass one
 * object to several watches.
 */
function markBatch(changes: readonly StoreChange[]): readonly StoreChange[] {
  return changes.map((change, index) =>
    index === changes.length - 1 ? change : Object.defineProperty({ ...change }, HAS_MORE, { value: true }),
  );
}

/** Watches a prefix with the best mechanism that the engine supports. */
export function watchEvents(watch: Watch): Events {
  if (watch.engine.changesAfter !== undefined) return watchByHistory(watch);
  return watch.engine.subscribe === undefined ? watchByPolling(watch) : watchByPush(watch);
}

/** Watches an engine that keeps a change history, so that a lost response loses no changes. */
async function* watchByHistory({ store, engine, prefix, signal, report }: Watch): Events {
  for (;;) {
    const listing = await retryWatch(store, signal, report, () => engine.list(prefix, signal));
    yield { type: 'resync', ...listing };
    for (let lastRevision = listing.revision; ;) {
      const answer = await retryWatch(store, signal, report, () => engine.changesAfter!(prefix, lastRevision, signal));
      if (answer.changes === null) break;
      yield* markBatch(answer.changes);
      lastRevision = answer.revision;
    }
  }
}

/**
 * Watches an engine that does not report changes, by comparing listings. Several changes of a key may arrive as one.
 */
async function* watchByPolling(watch: Watch): Events {
  const writes = new OwnWrites(watch.prefix);
  if (watch.engine.isPolled === true) watch.ownWrites.add(writes);
  try {
    return yield* compareListings(watch, writes);
  } finally {
    watch.ownWrites.delete(writes);
  }
}

async function* compareListings({ store, engine, prefix, signal, report }: Watch, writes: OwnWrites): Events {
  const list = (): Promise<Listing> => writes.list(() => engine.list(prefix, signal));
  let lastListing = await retryWatch(store, signal, report, list);
  let { cluster } = engine;
  yield { type: 'resync', ...lastListing };
  for (;;) {
    let attempts = 0;
    const listing = await retryWatch(store, signal, report, async () => {
      // After a failure, list without waiting for a change. The server may have lost its data, and would then block
      // until it reaches the known revision again.
      if (attempts++ === 0) await writes.untilStale(signal, (woken) => engine.changed!(prefix, lastListing, woken));
      signal.throwIfAborted();
      return list();
    });
    // Revisions of different clusters are not comparable.
    const isReplaced = cluster !== undefined && cluster !== engine.cluster;
    cluster = engine.cluster;
    yield* isReplaced ? [{ type: 'resync', ...listing } as const] : markBatch(changesBetween(lastListing, listing));
    lastListing = listing;
  }
}

/** Returns the differences between two listings, in revision order. */
function changesBetween(before: Listing, after: Listing): StoreChange[] {
  const old = new Map(before.entries.map((entry) => [entry.key, entry]));
  const puts: StoreChange[] = [];
  for (const entry of after.entries) {
    const oldEntry = old.get(entry.key);
    // Compare values too, because a server that has lost its data reuses revisions.
    if (oldEntry?.revision !== entry.revision || oldEntry.text !== entry.text) puts.push({ type: 'put', entry });
    old.delete(entry.key);
  }
  const deletes = Array.from(old.keys(), (key): StoreChange => ({ type: 'delete', key, revision: after.revision }));
  puts.sort((a, b) => (revisionOf(a) < revisionOf(b) ? -1 : 1));
  return [...puts, ...deletes];
}

/** Watches an engine that pushes changes. Yields a listing, then each change, and a new listing after each gap. */
async function* watchByPush(watch: Watch): Events {
  const { store, signal, report } = watch;
  for (let disconnects = 0; ;) {
    const { changes, listing, unsubscribe } = await retryWatch(store, signal, report, () => subscribe(watch));
    try {
      yield { type: 'resync', ...listing };
      for (let next = await changes.next(signal); next !== null; next = await changes.next(signal)) {
        disconnects = 0;
        for (const change of markBatch(next.filter((item) => revisionOf(item) > listing.revision))) yield change;
      }
    } finally {
      unsubscribe();
    }
    // Back off with jitter, since all clients may have been disconnected at once.
    if (changes.isDisconnected) await backOffAfter(store, ++disconnects, signal);
  }
}

async function subscribe({ store, engine, prefix, signal, report }: Watch): Promise<Subscription> {
  const changes = new ChangeBuffer(store.clock);
  const unsubscribe = await engine.subscribe!(
    prefix,
    (change) => changes.push(change),
    () => changes.disconnect(),
    { signal, report },
  );
  try {
    return { changes, unsubscribe, listing: await engine.list(prefix, signal) };
  } catch (error) {
    unsubscribe();
    throw error;
  }
}

interface Subscription {
  readonly changes: ChangeBuffer;
  readonly listing: Listing;
  readonly unsubscribe: () => void;
}

/** How many changes are buffered for a slow consumer. On overflow, it gets a new listing instead. */
const MAX_BUFFERED = 1024;

/** Buffers pushed changes until the consumer reads them. */
class ChangeBuffer {
  /** Whether the engine has ended the subscription. */
  isDisconnected = false;
  /** The buffered changes, or `null` after a gap. */
  #buffer: StoreChange[] | null = [];
  readonly #wakeUp: WakeablePause;

  constructor(clock: Clock) {
    this.#wakeUp = new WakeablePause(clock);
  }

  push(change: StoreChange): void {
    if (this.#buffer !== null && this.#buffer.push(change) > MAX_BUFFERED) this.#buffer = null;
    this.#wakeUp.wake();
  }

  disconnect(): void {
    this.isDisconnected = true;
    this.#buffer = null;
    this.#wakeUp.wake();
  }

  /** Waits for changes; `null` after a gap. @throws the reason of the signal */
  async next(signal: AbortSignal): Promise<readonly StoreChange[] | null> {
    while (this.#buffer?.length === 0 && !signal.aborted) await this.#wakeUp.wait(Infinity, signal);
    signal.throwIfAborted();
    return this.#buffer?.splice(0) ?? null;
  }
}
