/**
 * Implements etcd's Watch stream, on which one client creates and cancels many watches. Watches that are caught up
 * receive events from the server's shared `WatchFeed`; lagging watches read the store's history.
 */
import { linkAbort, onAbort, WakeablePause } from '../../../core/waiting/index.ts';
import { ROW_BYTES } from '../embedded/history.ts';
import { PAGE_BYTES } from '../embedded/pages.ts';
import { FIRST_REVISION, type Head, type Row } from '../embedded/rows.ts';
import { WATCH_MS } from '../embedded/watch-hub.ts';
import type { WatchSpec, WatchStreamRequest } from './requests.ts';
import { responseAt, type EtcdResponse } from './responses.ts';
import { compactionRevision } from './transactions.ts';
import { firstPage, fragmentsOf, fromEvent, type EventPage } from './watch-events.ts';
import {
  MAX_KEY_BYTES,
  MAX_WATCHES,
  type FeedListener,
  type FeedReader,
  type WatchEvent,
  type WatchFeed,
} from './watch-feed.ts';

interface Watch extends FeedListener {
  readonly id: bigint;
  readonly spec: WatchSpec;
  /**
   * The revision up to which this watch's events have been queued or sent. It is not updated for changes to other keys,
   * so a watch that listens to the feed is complete up to the feed's revision even if this is lower.
   */
  after: number;
  /** Whether the watch has had no event in the current progress interval. */
  isIdle: boolean;
}

/** An item in the send queue. */
type QueueItem = { readonly answer: EtcdResponse; readonly bytes: number } | (EventPage & { readonly watch: Watch });

/** The watch id of responses that belong to no particular watch. */
const NO_WATCH = -1;

/**
 * The interval of progress notifications to idle watches with `progress_notify`, in milliseconds. Kubernetes turns them
 * into bookmarks.
 */
export const PROGRESS_NOTIFY_MS = 5000;

/** A response of at least this size (about 1,000 small events) waits for its own event loop turn. */
const LARGE_BYTES = PAGE_BYTES / 10;

/** How many lagging watches catch up per event loop turn. */
const CATCH_UP_BATCH = 100;

/**
 * Multiplexes one client's watches onto a stream. It buffers about a page for a slow reader. When the queue is full,
 * watches fall behind, and catch up from the store's history once it drains.
 */
export class WatchStream implements FeedReader {
  readonly #feed: WatchFeed;
  readonly #aborter = new AbortController();
  readonly #unlink: () => void;
  readonly #watches = new Map<bigint, Watch>();
  /** The lagging watches, in the order in which they will catch up. They do not listen to the feed. */
  readonly #lagging = new Set<Watch>();
  readonly #progressWatches = new Set<Watch>();
  readonly #workAvailable: WakeablePause;
  readonly #spaceAvailable: WakeablePause;
  #queue: QueueItem[] = [];
  #queuedBytes = 0;
  #nextId = 0n;
  /** The revision that the pending progress response must reach, or `null` if none was requested. */
  #progressRevision: number | null = null;

  /** @param signal - ends the stream with its reason */
  constructor(feed: WatchFeed, signal: AbortSignal) {
    this.#feed = feed;
    this.#workAvailable = new WakeablePause(feed.clock);
    this.#spaceAvailable = new WakeablePause(feed.clock);
    this.#unlink = linkAbort(this.#aborter, [signal]);
    onAbort(this.#aborter.signal, () => this.#release());
  }

  /** Handles requests as they arrive. The watches continue after the last request. */
  answerEach(requests: AsyncIterable<WatchStreamRequest>): AsyncGenerator<EtcdResponse> {
    this.#handleRequests(requests).catch((error: unknown) => this.fail(error));
    return this.#responses(PROGRESS_NOTIFY_MS, () => true);
  }

  /** Handles all requests of one JSON body before the first event. The stream ends when no watch is left. */
  async *answerAll(requests: readonly WatchStreamRequest[]): AsyncGenerator<EtcdResponse> {
    try {
      const revision = await this.#attach();
      for (const request of requests) {
        if (request === 'progress') this.#respond(revision, { watch_id: NO_WATCH });
        else if ('create' in request) this.#create(request.create, revision);
        else this.#cancel(request.cancel, revision);
      }
    } catch (error) {
      this.fail(error);
    }
    yield* this.#responses(WATCH_MS, () => this.#watches.size > 0);
  }

  onAdvance(): void {
    this.#workAvailable.wake();
  }

  fail(error: unknown): void {
    this.#aborter.abort(error);
  }

  async #handleRequests(requests: AsyncIterable<WatchStreamRequest>): Promise<void> {
    const { signal } = this.#aborter;
    for await (const request of requests) {
      while (this.#isFull) await this.#spaceAvailable.wait(Infinity);
      signal.throwIfAborted();
      if (request === 'progress') this.#progressRevision = await this.#attach();
      else if ('create' in request) this.#create(request.create, await this.#attach());
      else this.#cancel(request.cancel, this.#feed.revision);
      this.#workAvailable.wake();
    }
  }

  /**
   * Attaches to the feed. Resolves with the latest revision, so that a new watch skips writes that were already
   * acknowledged.
   */
  async #attach(): Promise<number> {
    const { signal } = this.#aborter;
    const { revision } = await this.#feed.head(signal);
    signal.throwIfAborted();
    this.#feed.attach(this, revision);
    return revision;
  }

  #create(spec: WatchSpec, revision: number): void {
    const refusal = this.#reserveWatch(spec);
    if (refusal !== null)
      return this.#respond(revision, { watch_id: NO_WATCH, created: true, canceled: true, cancel_reason: refusal });
    while (spec.id === 0n && this.#watches.has(this.#nextId)) this.#nextId++;
    const watch: Watch = {
      ...spec.range,
      id: spec.id === 0n ? this.#nextId++ : spec.id,
      spec,
      after: spec.start > 0 ? Math.max(spec.start - 1, FIRST_REVISION) : revision,
      isIdle: true,
      onEvents: (events, after, last) => this.#onEvents(watch, events, after, last),
    };
    this.#watches.set(watch.id, watch);
    if (spec.progressNotify) this.#progressWatches.add(watch);
    this.#respond(revision, { watch_id: watch.id, created: true });
    this.#listenOrCatchUp(watch);
  }

  /** Reserves capacity for a watch. Returns the reason if it is rejected, otherwise `null`. */
  #reserveWatch({ id, range }: WatchSpec): string | null {
    if (this.#aborter.signal.aborted) return 'the stream has ended';
    if (range.to !== undefined && range.from >= range.to) return 'mvcc: watcher range is empty';
    if (id !== 0n && this.#watches.has(id)) return 'mvcc: duplicate watch ID provided on the WatchStream';
    if (this.#feed.reserve(range)) return null;
    return `the server reached its limit of ${MAX_WATCHES} watches or ${MAX_KEY_BYTES} bytes of watched keys; cancel some`;
  }

  #cancel(id: bigint, revision: number, extraFields?: object): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#remove(watch);
    this.#respond(revision, { watch_id: id, canceled: true, ...extraFields });
  }

  #cancelCompacted({ id }: Watch, head: Pick<Head, 'revision' | 'compacted'>): void {
    this.#cancel(id, head.revision, { compact_revision: compactionRevision(head) || FIRST_REVISION });
  }

  #remove(watch: Watch): void {
    this.#watches.delete(watch.id);
    this.#lagging.delete(watch);
    this.#progressWatches.delete(watch);
    this.#feed.listeners.delete(watch);
    this.#feed.release(watch);
  }

  /**
   * Adds a watch to the feed's listeners if it is caught up, otherwise to the lagging set. It must be in neither yet.
   */
  #listenOrCatchUp(watch: Watch): void {
    if (watch.after >= this.#feed.revision) this.#feed.listeners.add(watch);
    else this.#lagging.add(watch);
    this.#workAvailable.wake();
  }

  #onEvents(watch: Watch, events: readonly WatchEvent[] | null, after: number, last: number): void {
    // The store's revision went backwards, so it has lost data.
    if (last < after) return this.#cancelCompacted(watch, { revision: last, compacted: FIRST_REVISION });
    watch.after = Math.max(watch.after, after);
    if (events !== null && !this.#isFull) this.#queueEvents(watch, events, last);
    if (watch.after >= last) return;
    this.#feed.listeners.delete(watch);
    this.#listenOrCatchUp(watch);
  }

  #queueEvents(watch: Watch, events: readonly WatchEvent[], last: number): void {
    const page = firstPage(watch.spec, events, watch.after, last);
    watch.after = Math.max(watch.after, page.revision);
    if (page.events.length === 0) return;
    watch.isIdle = false;
    this.#push({ ...page, watch });
  }

  #respond(revision: number, fields: object): void {
    this.#push({ answer: responseAt(revision, fields), bytes: ROW_BYTES });
  }

  #push(item: QueueItem): void {
    this.#queue.push(item);
    this.#queuedBytes += item.bytes;
    this.#workAvailable.wake();
  }

  get #isFull(): boolean {
    return this.#queuedBytes >= PAGE_BYTES && !this.#aborter.signal.aborted;
  }

  async *#responses(notifyMs: number, shouldContinue: () => boolean): AsyncGenerator<EtcdResponse> {
    const [{ signal }, { clock }] = [this.#aborter, this.#feed];
    try {
      for (let notifyAt = clock.now() + notifyMs; ;) {
        signal.throwIfAborted();
        if (clock.now() >= notifyAt) {
          this.#notifyProgress();
          notifyAt = clock.now() + notifyMs;
        }
        if (this.#queue.length > 0) yield* this.#sendQueue();
        if (this.#lagging.size > 0) await this.#catchUp();
        this.#answerProgress();
        if (this.#queue.length > 0 || this.#lagging.size > 0) continue;
        signal.throwIfAborted();
        if (!shouldContinue()) return;
        await this.#workAvailable.wait(this.#progressWatches.size > 0 ? Math.max(notifyAt - clock.now(), 0) : Infinity);
      }
    } finally {
      this.#aborter.abort();
    }
  }

  async *#sendQueue(): AsyncGenerator<EtcdResponse> {
    const queue = this.#queue;
    this.#queue = [];
    for (const item of queue) {
      this.#aborter.signal.throwIfAborted();
      if ('answer' in item) yield item.answer;
      else yield* this.#sendEvents(item.watch, item);
      this.#queuedBytes -= item.bytes;
      this.#spaceAvailable.wake();
    }
  }

  async *#sendEvents({ id, spec }: Watch, page: EventPage): AsyncGenerator<EtcdResponse> {
    const fragments = fragmentsOf(spec, page.events);
    for (const fragment of fragments) {
      if (page.bytes >= LARGE_BYTES) await this.#feed.yieldTurn();
      const before: (Row | null)[] = [];
      for (const event of spec.withPrevious ? fragment : [])
        before.push(event[3] === undefined ? await this.#feed.rowBefore(event, this.#aborter.signal) : event[3]);
      yield {
        ...responseAt(page.revision, { watch_id: id, fragment: fragment !== fragments.at(-1) }),
        /** Built lazily during encoding, so the objects are not retained while a slow client reads. */
        get events(): object[] {
          return fragment.map((event, index) => fromEvent(event, before[index] ?? null));
        },
      };
    }
  }

  /** Queues a page of history for a batch of lagging watches. */
  async #catchUp(): Promise<void> {
    const { signal } = this.#aborter;
    await this.#feed.yieldTurn();
    const watches: Watch[] = [];
    for (const watch of this.#lagging) if (watches.push(watch) === CATCH_UP_BATCH) break;
    const after = Math.min(...watches.map((watch) => watch.after));
    if (watches.length === 0 || this.#isFull) return;
    const { events, revision } = await this.#feed.read(after, signal);
    if (events === null) {
      const head = await this.#feed.head(signal);
      const isLost = (watch: Watch): boolean => watch.after === after || watch.after < head.compacted;
      for (const watch of watches) if (this.#lagging.has(watch) && isLost(watch)) this.#cancelCompacted(watch, head);
      return;
    }
    for (const watch of watches) {
      if (this.#isFull || !this.#lagging.delete(watch)) continue;
      this.#queueEvents(watch, events, revision);
      this.#listenOrCatchUp(watch);
    }
  }

  /** Whether a watch is exactly at the feed's revision: all events up to it are queued or sent, and none after it. */
  #isSynced(watch: Watch): boolean {
    return !this.#lagging.has(watch) && watch.after <= this.#feed.revision;
  }

  /**
   * Answers a pending progress request once all watches are synced. The response guarantees that no event up to its
   * revision follows.
   */
  #answerProgress(): void {
    if (this.#progressRevision === null || this.#lagging.size > 0) return;
    const { revision, waiting } = this.#feed;
    if (revision < this.#progressRevision || ![...this.#watches.values()].every((watch) => this.#isSynced(watch)))
      return void waiting.add(this);
    this.#progressRevision = null;
    this.#respond(revision, { watch_id: NO_WATCH });
  }

  #notifyProgress(): void {
    for (const watch of this.#progressWatches) {
      if (watch.isIdle && this.#isSynced(watch)) this.#respond(this.#feed.revision, { watch_id: watch.id });
      watch.isIdle = true;
    }
  }

  #release(): void {
    this.#unlink();
    for (const watch of this.#watches.values()) this.#remove(watch);
    this.#feed.detach(this);
    this.#queue = [];
    this.#progressRevision = null;
    this.#workAvailable.wake();
    this.#spaceAvailable.wake();
  }
}
