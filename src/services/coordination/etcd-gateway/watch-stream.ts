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
  /** Its events up to here are in the queue, or sent. While it listens to the feed, so are those up to the revision of the feed. */
  after: number;
  /** Whether it has had no event since the last notice of progress. */
  isQuiet: boolean;
}

/** What waits to be sent. */
type Queued = { readonly answer: Answer; readonly bytes: number } | (EventPage & { readonly watch: Watch });

/** The id in answers that are for no single watch. */
const NO_WATCH = -1;

/** How often a quiet watch with `progress_notify` gets the revision, in milliseconds. Kubernetes makes its bookmarks of these. */
export const NOTICE_MS = 5000;

/** From this size on, an answer waits for a turn of its own: about 1,000 small events. */
const LARGE_BYTES = PAGE_BYTES / 10;

/** How many watches go through the history before other work gets a turn. */
const WATCHES_AT_A_TIME = 100;

/**
 * The watches of one client, whose answers share one stream. It queues about a page for a slow reader. Watches whose events find no room
 * fall behind, and read them from the history of the store when the queue is empty.
 */
export class WatchStream implements Reader {
  readonly #feed: WatchFeed;
  readonly #over = new AbortController();
  readonly #unlink: () => void;
  readonly #watches = new Map<bigint, Watch>();
  /** The watches that do not listen to the feed, in the order of their turns. */
  readonly #behind = new Set<Watch>();
  readonly #noticed = new Set<Watch>();
  readonly #work: WakeablePause;
  readonly #room: WakeablePause;
  #queue: Queued[] = [];
  #bytes = 0;
  #nextId = 0n;
  /** The revision that the answer to a request for progress must reach; `null` while there is no request. */
  #progress: number | null = null;

  /** @param signal - ends the stream with its reason */
  constructor(feed: WatchFeed, signal: AbortSignal) {
    this.#feed = feed;
    this.#work = new WakeablePause(feed.clock);
    this.#room = new WakeablePause(feed.clock);
    this.#unlink = linkAbort(this.#over, [signal]);
    onAbort(this.#over.signal, () => this.#release());
  }

  /** Answers requests as they come. The watches go on after the last one. */
  answerEach(requests: AsyncIterable<WatchStreamRequest>): AsyncGenerator<Answer> {
    this.#takeEach(requests).catch((error: unknown) => this.fail(error));
    return this.#answers(NOTICE_MS, () => true);
  }

  /** Answers the requests of one body of JSON, all before the first event, and ends with the last watch. */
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

  /** Resolves with the last revision, so that a new watch does not report what was acknowledged before it. */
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

  /** Reserves room for a watch, or returns why it is refused. */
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

  /** Has a watch that is in neither place listen to the feed, or wait for its turn at the history. */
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
        /** Made when the answer is encoded, and not kept while a slow reader takes it. */
        get events(): object[] {
          return fragment.map((event, at) => fromEvent(event, before[at] ?? null));
        },
      };
    }
  }

  /** Gives some of the watches that are behind a page from the history. */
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

  /** Whether all events of a watch up to the revision of the feed, and no later ones, are in the queue or sent. */
  #isLevel(watch: Watch): boolean {
    return !this.#behind.has(watch) && watch.after <= this.#feed.revision;
  }

  /** The answer promises for all watches that no event up to its revision follows, so it waits until that is so. */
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
