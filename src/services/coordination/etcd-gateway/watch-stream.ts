import { linkAbort, onAbort, WakeablePause } from '../../../base/waiting/index.js';
import { ROW_BYTES } from '../embedded/history.js';
import { PAGE_BYTES } from '../embedded/pages.js';
import { FIRST_REVISION, type Head, type Row } from '../embedded/rows.js';
import { WATCH_MS } from '../embedded/watch-hub.js';
import { answerAt, type Answer } from './answers.js';
import type { WantedWatch, WatchStreamRequest } from './requests.js';
import { compactedOf } from './transactions.js';
import { firstPage, fragmentsOf, fromEvent, type EventPage } from './watch-events.js';
import {
  MAX_KEY_BYTES,
  MAX_WATCHES,
  type Listener,
  type Reader,
  type WatchEvent,
  type WatchFeed,
} from './watch-feed.js';

interface Watch extends Listener {
  readonly id: bigint;
  readonly wanted: WantedWatch;
  /**
   * Events up to this revision are queued or sent. While the watch listens to the feed, that extends to the feed's
   * revision.
   */
  after: number;
  /** Whether the watch has had no event since the last progress notification. */
  isQuiet: boolean;
}

/** An item in the send queue. */
type Queued = { readonly answer: Answer; readonly bytes: number } | (EventPage & { readonly watch: Watch });

/** The watch id of responses that belong to no particular watch. */
const NO_WATCH = -1;

/**
 * The interval of progress notifications to idle watches with `progress_notify`, in milliseconds. Kubernetes turns them
 * into bookmarks.
 */
export const NOTICE_MS = 5000;

/** A response of at least this size (about 1,000 small events) waits for its own event loop turn. */
const LARGE_BYTES = PAGE_BYTES / 10;

/** How many lagging watches catch up per event loop turn. */
const WATCHES_AT_A_TIME = 100;

/**
 * Multiplexes one client's watches onto a stream. It buffers about a page for a slow reader. When the queue is full,
 * watches fall behind, and catch up from the store's history once it drains.
 */
export class WatchStream implements Reader {
  readonly #feed: WatchFeed;
  readonly #over = new AbortController();
  readonly #unlink: () => void;
  readonly #watches = new Map<bigint, Watch>();
  /** The lagging watches, in the order in which they will catch up. They do not listen to the feed. */
  readonly #behind = new Set<Watch>();
  readonly #noticed = new Set<Watch>();
  readonly #work: WakeablePause;
  readonly #room: WakeablePause;
  #queue: Queued[] = [];
  #bytes = 0;
  #nextId = 0n;
  /** The revision that the pending progress response must reach, or `null` if none was requested. */
  #progress: number | null = null;

  /** @param signal - ends the stream with its reason */
  constructor(feed: WatchFeed, signal: AbortSignal) {
    this.#feed = feed;
    this.#work = new WakeablePause(feed.clock);
    this.#room = new WakeablePause(feed.clock);
    this.#unlink = linkAbort(this.#over, [signal]);
    onAbort(this.#over.signal, () => this.#release());
  }

  /** Handles requests as they arrive. The watches continue after the last request. */
  answerEach(requests: AsyncIterable<WatchStreamRequest>): AsyncGenerator<Answer> {
    this.#takeEach(requests).catch((error: unknown) => this.fail(error));
    return this.#answers(NOTICE_MS, () => true);
  }

  /** Handles all requests of one JSON body before the first event. The stream ends when no watch is left. */
  async *answerAll(requests: readonly WatchStreamRequest[]): AsyncGenerator<Answer> {
    try {
      const revision = await this.#attach();
      for (const request of requests) {
        if (request === 'progress') this.#say(revision, { watch_id: NO_WATCH });
        else if ('create' in request) this.#create(request.create, revision);
        else this.#cancel(request.cancel, revision);
      }
    } catch (error) {
      this.fail(error);
    }
    yield* this.#answers(WATCH_MS, () => this.#watches.size > 0);
  }

  advanced(): void {
    this.#work.wake();
  }

  fail(error: unknown): void {
    this.#over.abort(error);
  }

  async #takeEach(requests: AsyncIterable<WatchStreamRequest>): Promise<void> {
    const { signal } = this.#over;
    for await (const request of requests) {
      while (this.#isFull) await this.#room.wait(Infinity);
      signal.throwIfAborted();
      if (request === 'progress') this.#progress = await this.#attach();
      else if ('create' in request) this.#create(request.create, await this.#attach());
      else this.#cancel(request.cancel, this.#feed.revision);
      this.#work.wake();
    }
  }

  /**
   * Attaches to the feed. Resolves with the latest revision, so that a new watch skips writes that were already
   * acknowledged.
   */
  async #attach(): Promise<number> {
    const { signal } = this.#over;
    const { revision } = await this.#feed.head(signal);
    signal.throwIfAborted();
    this.#feed.attach(this, revision);
    return revision;
  }

  #create(wanted: WantedWatch, revision: number): void {
    const refusal = this.#admit(wanted);
    if (refusal !== null)
      return this.#say(revision, { watch_id: NO_WATCH, created: true, canceled: true, cancel_reason: refusal });
    while (wanted.id === 0n && this.#watches.has(this.#nextId)) this.#nextId++;
    const watch: Watch = {
      ...wanted.range,
      id: wanted.id === 0n ? this.#nextId++ : wanted.id,
      wanted,
      after: wanted.start > 0 ? Math.max(wanted.start - 1, FIRST_REVISION) : revision,
      isQuiet: true,
      hear: (events, after, last) => this.#hear(watch, events, after, last),
    };
    this.#watches.set(watch.id, watch);
    if (wanted.notesProgress) this.#noticed.add(watch);
    this.#say(revision, { watch_id: watch.id, created: true });
    this.#place(watch);
  }

  /** Reserves capacity for a watch. Returns the reason if it is rejected, otherwise `null`. */
  #admit({ id, range }: WantedWatch): string | null {
    if (this.#over.signal.aborted) return 'the stream has ended';
    if (range.to !== undefined && range.from >= range.to) return 'mvcc: watcher range is empty';
    if (id !== 0n && this.#watches.has(id)) return 'mvcc: duplicate watch ID provided on the WatchStream';
    if (this.#feed.reserve(range)) return null;
    return `the server reached its limit of ${MAX_WATCHES} watches or ${MAX_KEY_BYTES} bytes of watched keys; cancel some`;
  }

  #cancel(id: bigint, revision: number, more?: object): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#remove(watch);
    this.#say(revision, { watch_id: id, canceled: true, ...more });
  }

  #cancelCompacted({ id }: Watch, head: Pick<Head, 'revision' | 'compacted'>): void {
    this.#cancel(id, head.revision, { compact_revision: compactedOf(head) || FIRST_REVISION });
  }

  #remove(watch: Watch): void {
    this.#watches.delete(watch.id);
    this.#behind.delete(watch);
    this.#noticed.delete(watch);
    this.#feed.listeners.delete(watch);
    this.#feed.release(watch);
  }

  /**
   * Adds a watch to the feed's listeners if it is caught up, otherwise to the lagging set. It must be in neither yet.
   */
  #place(watch: Watch): void {
    if (watch.after >= this.#feed.revision) this.#feed.listeners.add(watch);
    else this.#behind.add(watch);
    this.#work.wake();
  }

  #hear(watch: Watch, events: readonly WatchEvent[] | null, after: number, last: number): void {
    if (last < after) return this.#cancelCompacted(watch, { revision: last, compacted: FIRST_REVISION }); // data was lost
    watch.after = Math.max(watch.after, after);
    if (events !== null && !this.#isFull) this.#offer(watch, events, last);
    if (watch.after >= last) return;
    this.#feed.listeners.delete(watch);
    this.#place(watch);
  }

  #offer(watch: Watch, events: readonly WatchEvent[], last: number): void {
    const page = firstPage(watch.wanted, events, watch.after, last);
    watch.after = Math.max(watch.after, page.revision);
    if (page.events.length === 0) return;
    watch.isQuiet = false;
    this.#push({ ...page, watch });
  }

  #say(revision: number, fields: object): void {
    this.#push({ answer: answerAt(revision, fields), bytes: ROW_BYTES });
  }

  #push(queued: Queued): void {
    this.#queue.push(queued);
    this.#bytes += queued.bytes;
    this.#work.wake();
  }

  get #isFull(): boolean {
    return this.#bytes >= PAGE_BYTES && !this.#over.signal.aborted;
  }

  async *#answers(noticeMs: number, goesOn: () => boolean): AsyncGenerator<Answer> {
    const [{ signal }, { clock }] = [this.#over, this.#feed];
    try {
      for (let noticeAt = clock.now() + noticeMs; ;) {
        signal.throwIfAborted();
        if (clock.now() >= noticeAt) {
          this.#noteProgress();
          noticeAt = clock.now() + noticeMs;
        }
        if (this.#queue.length > 0) yield* this.#sendQueue();
        if (this.#behind.size > 0) await this.#catchUp();
        this.#answerProgress();
        if (this.#queue.length > 0 || this.#behind.size > 0) continue;
        signal.throwIfAborted();
        if (!goesOn()) return;
        await this.#work.wait(this.#noticed.size > 0 ? Math.max(noticeAt - clock.now(), 0) : Infinity);
      }
    } finally {
      this.#over.abort();
    }
  }

  async *#sendQueue(): AsyncGenerator<Answer> {
    const queue = this.#queue;
    this.#queue = [];
    for (const queued of queue) {
      this.#over.signal.throwIfAborted();
      if ('answer' in queued) yield queued.answer;
      else yield* this.#sendEvents(queued.watch, queued);
      this.#bytes -= queued.bytes;
      this.#room.wake();
    }
  }

  async *#sendEvents({ id, wanted }: Watch, page: EventPage): AsyncGenerator<Answer> {
    const fragments = fragmentsOf(wanted, page.events);
    for (const fragment of fragments) {
      if (page.bytes >= LARGE_BYTES) await this.#feed.turn();
      const before: (Row | null)[] = [];
      for (const event of wanted.withPrevious ? fragment : [])
        before.push(event[3] === undefined ? await this.#feed.rowBefore(event, this.#over.signal) : event[3]);
      yield {
        ...answerAt(page.revision, { watch_id: id, fragment: fragment !== fragments.at(-1) }),
        /** Built lazily during encoding, so the objects are not retained while a slow client reads. */
        get events(): object[] {
          return fragment.map((event, at) => fromEvent(event, before[at] ?? null));
        },
      };
    }
  }

  /** Queues a page of history for a batch of lagging watches. */
  async #catchUp(): Promise<void> {
    const { signal } = this.#over;
    await this.#feed.turn();
    const watches: Watch[] = [];
    for (const watch of this.#behind) if (watches.push(watch) === WATCHES_AT_A_TIME) break;
    const after = Math.min(...watches.map((watch) => watch.after));
    if (watches.length === 0 || this.#isFull) return;
    const { events, revision } = await this.#feed.read(after, signal);
    if (events === null) {
      const head = await this.#feed.head(signal);
      const isLost = (watch: Watch): boolean => watch.after === after || watch.after < head.compacted;
      for (const watch of watches) if (this.#behind.has(watch) && isLost(watch)) this.#cancelCompacted(watch, head);
      return;
    }
    for (const watch of watches) {
      if (this.#isFull || !this.#behind.delete(watch)) continue;
      this.#offer(watch, events, revision);
      this.#place(watch);
    }
  }

  /** Whether a watch is exactly at the feed's revision: all events up to it are queued or sent, and none after it. */
  #isLevel(watch: Watch): boolean {
    return !this.#behind.has(watch) && watch.after <= this.#feed.revision;
  }

  /**
   * Answers a pending progress request once all watches are synced. The response guarantees that no event up to its
   * revision follows.
   */
  #answerProgress(): void {
    if (this.#progress === null || this.#behind.size > 0) return;
    const { revision, waiting } = this.#feed;
    if (revision < this.#progress || ![...this.#watches.values()].every((watch) => this.#isLevel(watch)))
      return void waiting.add(this);
    this.#progress = null;
    this.#say(revision, { watch_id: NO_WATCH });
  }

  #noteProgress(): void {
    for (const watch of this.#noticed) {
      if (watch.isQuiet && this.#isLevel(watch)) this.#say(this.#feed.revision, { watch_id: watch.id });
      watch.isQuiet = true;
    }
  }

  #release(): void {
    this.#unlink();
    for (const watch of this.#watches.values()) this.#remove(watch);
    this.#feed.detach(this);
    this.#queue = [];
    this.#progress = null;
    this.#work.wake();
    this.#room.wake();
  }
}
