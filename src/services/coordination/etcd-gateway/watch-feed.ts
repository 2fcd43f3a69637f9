import type { Clock } from '../../../core/clock.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import { createStoreReporter, WATCH_FAILED } from '../background.ts';
import { accessOf, type StoreAccess } from '../embedded/access.ts';
import { RangeIndex } from '../embedded/range-index.ts';
import type { KeyRange } from '../embedded/read.ts';
import type { Head, Row } from '../embedded/rows.ts';
import { createTurnQueue } from '../embedded/turns.ts';
import type { CoordinationStore } from '../store.ts';
import { retryWatch } from '../waits.ts';

/**
 * A change of a key, with the key's previous row. That row is `undefined` if {@link WatchFeed.rowBefore} must read it.
 */
export type WatchEvent = readonly [key: string, revision: number, row: Row | null, before?: Row | null | undefined];

/** The changes of all keys up to a revision. `events` is `null` if some were compacted. */
export interface EventBatch {
  readonly events: readonly WatchEvent[] | null;
  readonly revision: number;
}

/** A watch, as the feed sees it. */
export interface FeedListener extends KeyRange {
  /** Receives the range's changes in the revisions (`after`, `revision`], or `null` if the feed missed them. */
  onEvents(events: readonly WatchEvent[] | null, after: number, revision: number): void;
}

/** A stream of watches, as the feed sees it. */
export interface FeedReader {
  /** Called when the feed reaches a later revision. */
  onAdvance(): void;
  fail(error: unknown): void;
}

/** The limits per server on the number of watches and the total size of their keys. */
export const [MAX_WATCHES, MAX_KEY_BYTES] = [100_000, 64 * 1024 ** 2];

/**
 * A single subscription to the store's changes, shared by all watches of a server and active while there are streams.
 * Each change is dispatched only to the watches of its key.
 */
export class WatchFeed {
  readonly clock: Clock;
  /**
   * The watches that are caught up to {@link WatchFeed.revision}. Lagging watches read the history until they catch up.
   */
  readonly listeners = new RangeIndex<FeedListener>();
  /** The streams that wait for a later revision. Each is called once. */
  readonly waiting = new Set<FeedReader>();
  /** Waits for a separate event loop turn. Used before large responses and history reads. */
  readonly yieldTurn: () => Promise<void>;
  readonly #store: CoordinationStore;
  readonly #access: StoreAccess;
  readonly #readers = new Set<FeedReader>();
  #subscription: AbortController | undefined;
  #revision = 0;
  #watchCount = 0;
  #keyBytes = 0;

  constructor(store: CoordinationStore) {
    this.clock = store.clock;
    this.yieldTurn = createTurnQueue(store.clock);
    this.#store = store;
    this.#access = accessOf(store);
  }

  get revision(): number {
    return this.#revision;
  }

  /**
   * Registers a stream, and subscribes to the store's changes if it is the first.
   *
   * @param revision - the revision at which a new subscription starts; it must exist in the store
   */
  attach(reader: FeedReader, revision: number): void {
    this.#readers.add(reader);
    if (this.#subscription !== undefined) return;
    const { signal } = (this.#subscription = new AbortController());
    this.#revision = revision;
    this.#follow(signal).catch((error: unknown) => {
      if (!signal.aborted) for (const failed of [...this.#readers]) failed.fail(error);
    });
  }

  detach(reader: FeedReader): void {
    this.waiting.delete(reader);
    if (!this.#readers.delete(reader) || this.#readers.size > 0) return;
    this.#subscription?.abort();
    this.#subscription = undefined;
  }

  /** Counts a watch against the limits. Returns `false` if it would exceed them. */
  reserve(range: KeyRange): boolean {
    if (this.#watchCount === MAX_WATCHES || this.#keyBytes + bytesOf(range) > MAX_KEY_BYTES) return false;
    this.#watchCount++;
    this.#keyBytes += bytesOf(range);
    return true;
  }

  release(range: KeyRange): void {
    this.#watchCount--;
    this.#keyBytes -= bytesOf(range);
  }

  /** Reads the store's head, which reflects all acknowledged writes. Waits while there is no leader. */
  head(signal: AbortSignal): Promise<Head> {
    return this.#retry(signal, () => this.#access.with({ signal }).head());
  }

  /** Waits for changes after a revision, and returns them. */
  async read(after: number, signal: AbortSignal): Promise<EventBatch> {
    const { changes, revision } = await this.#retry(signal, () => this.#access.watch({ from: '', after }, signal));
    const before = changes && this.#access.rowsBefore?.(after, revision);
    return {
      events: before ? changes.map(([key, changedAt, row], index) => [key, changedAt, row, before[index]]) : changes,
      revision,
    };
  }

  /** Reads the row that a change replaced. Returns `null` if there was none or, as in etcd, if it was compacted. */
  async rowBefore([key, revision]: WatchEvent, signal: AbortSignal): Promise<Row | null> {
    const range = this.#access.with({ signal }).range({ from: key, to: `${key}\0`, revision: revision - 1 });
    return (await nullOnError('compacted', range))?.rows[0]?.[1] ?? null;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for (;;) {
      const after = this.#revision;
      const { events, revision } = await this.read(after, signal);
      if (signal.aborted) return;
      this.#revision = revision;
      if (events === null) for (const listener of this.listeners.all()) listener.onEvents(null, after, revision);
      else
        for (const [listener, matches] of this.listeners.matchChanges(events))
          listener.onEvents(matches, after, revision);
      for (const reader of this.waiting) reader.onAdvance();
      this.waiting.clear();
    }
  }

  #retry<Result>(signal: AbortSignal, attempt: () => Promise<Result>): Promise<Result> {
    return retryWatch(this.#store, signal, createStoreReporter(this.#store, {}, WATCH_FAILED), attempt);
  }
}

function bytesOf({ from, to = '' }: KeyRange): number {
  return from.length + to.length;
}
