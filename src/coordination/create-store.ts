import { checkNumber, checkOptions, ClosedError, isQuorateError, type Cancel, type Clock } from '../core/index.js';
import type { CallOptions } from '../host/index.js';
import { checkSignal, holdProcess, onAbort, withAnySignal } from '../waiting/index.js';
import { checkKey, checkPrefix, checkRevision, checkValue, checkWriteOptions } from './checks.js';
import type { StoreEngine } from './engine.js';
import type { Entry } from './entry.js';
import { linkAbort } from './link-abort.js';
import { persist } from './retry.js';
import { checkTtl, keepSession, loseSession, type Session, type SessionOptions } from './session.js';
import { noteAttempt, partOf } from './setbacks.js';
import type {
  CoordinationStore,
  Enqueued,
  EnqueueOptions,
  Listing,
  ListOptions,
  PutOptions,
  StoreCapabilities,
  WatchEvent,
  WriteOptions,
} from './store.js';
import { watchFeed } from './watch-feed.js';
import { watchPolling } from './watch-polling.js';
import { watchReplay } from './watch-replay.js';

/** Makes a store of an engine: checks what callers give, keeps sessions alive, and lets watches go on after gaps. */
export function createStore(engine: StoreEngine): CoordinationStore {
  return new EngineStore(engine);
}

class EngineStore implements CoordinationStore {
  readonly #engine: StoreEngine;
  readonly #sessions = new Set<Session>();
  readonly #over = new AbortController();
  #closing: Promise<void> | null = null;

  constructor(engine: StoreEngine) {
    this.#engine = engine;
  }

  get engine(): string {
    return this.#engine.name;
  }

  get cluster(): string | undefined {
    return this.#engine.cluster;
  }

  get hasAnswered(): boolean {
    return this.#engine.hasAnswered ?? true;
  }

  get caps(): StoreCapabilities {
    return this.#engine.caps;
  }

  get clock(): Clock {
    return this.#engine.clock;
  }

  async openSession(options: SessionOptions = {}): Promise<Session> {
    const { clock, minTtlMs } = this.#engine;
    const ttlMs = checkTtl(options, minTtlMs);
    const signal = this.#begin(options);
    const openedAt = clock.now();
    const opened = await this.#engine.openSession(ttlMs, signal);
    const session = keepSession({ clock, openedAt, session: opened });
    this.#sessions.add(session);
    onAbort(session.signal, () => this.#sessions.delete(session));
    if (this.#over.signal.aborted) await session.close();
    return session;
  }

  async get(key: string, options: CallOptions = {}): Promise<Entry | null> {
    checkKey(this, key);
    return this.#engine.get(key, this.#begin(options));
  }

  /** Not async, which would cost each put a frame and a promise. */
  put(key: string, value: string | Uint8Array, options: PutOptions = {}): Promise<bigint> {
    try {
      checkKey(this, key);
      checkValue(this, value);
      const signal = this.#begin(options);
      const { ifRevision, guard, session } = checkWriteOptions(this, options);
      const written = this.#engine.put(key, value, { ifRevision, guard, session: session?.id }, signal);
      return session === undefined
        ? written
        : written.catch((error: unknown) => Promise.reject(heeded(error, session)));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async delete(key: string, options: WriteOptions = {}): Promise<boolean> {
    checkKey(this, key);
    const signal = this.#begin(options);
    return this.#engine.delete(key, checkWriteOptions(this, options), signal);
  }

  async list(prefix: string, options: ListOptions = {}): Promise<Listing> {
    checkPrefix(this, prefix);
    const signal = this.#begin(options);
    const { limit } = options;
    if (limit === undefined) return this.#engine.list(prefix, signal);
    const { entries, revision } = await this.#engine.list(prefix, signal, checkNumber('limit', limit, { min: 1 }));
    return { entries: entries.slice(0, limit), revision };
  }

  async previous(prefix: string, revision: bigint, options: CallOptions = {}): Promise<Entry | null> {
    checkPrefix(this, prefix);
    checkRevision('revision', revision);
    const signal = this.#begin(options);
    if (this.#engine.previous !== undefined) return this.#engine.previous(prefix, revision, signal);
    return previousIn(await this.#engine.list(prefix, signal), revision);
  }

  async enqueue(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    options: EnqueueOptions = {},
  ): Promise<Enqueued> {
    checkPrefix(this, prefix);
    if (this.#engine.enqueue === undefined) {
      const revision = await this.put(prefix + name, value, { ...options, ifRevision: 0n });
      return { revision, previous: await this.previous(prefix, revision, options) };
    }
    checkKey(this, prefix + name);
    checkValue(this, value);
    const signal = this.#begin(options);
    const { session } = checkWriteOptions(this, options);
    try {
      return await this.#engine.enqueue(prefix, name, value, session?.id, signal);
    } catch (error) {
      throw heeded(error, session);
    }
  }

  watch(prefix: string, options: CallOptions = {}): AsyncIterable<WatchEvent> {
    checkPrefix(this, prefix);
    return this.#watchUntil(prefix, this.#begin(options));
  }

  async *#watchUntil(prefix: string, signal: AbortSignal | undefined): AsyncGenerator<WatchEvent, void, undefined> {
    const over = new AbortController();
    const unlink = linkAbort(over, [signal, this.#over.signal]);
    let release = this.#holdProcess();
    try {
      for await (const event of this.#watch(prefix, partOf(signal, over.signal))) {
        noteAttempt(signal);
        release(); // the reader may never ask again
        yield event;
        release = this.#holdProcess();
      }
    } finally {
      release();
      unlink();
    }
  }

  /** Keeps the process alive while it waits for other processes: an engine that polls or connects again has nothing open. */
  #holdProcess(): Cancel {
    return this.#engine.isInProcess === true ? () => {} : holdProcess(this.clock);
  }

  #watch(prefix: string, signal: AbortSignal): AsyncIterable<WatchEvent> {
    const engine = this.#engine;
    const common = { clock: engine.clock, signal, list: (until?: AbortSignal) => engine.list(prefix, until) };
    if (engine.changesAfter !== undefined) {
      return watchReplay({
        ...common,
        changesAfter: (revision, until) => engine.changesAfter!(prefix, revision, until),
      });
    }
    if (engine.subscribe !== undefined) {
      return watchFeed({ ...common, subscribe: (push, gap) => engine.subscribe!(prefix, push, gap) });
    }
    return watchPolling({ ...common, changed: (listing) => engine.changed!(prefix, listing, signal) });
  }

  async untilGone(key: string, options: CallOptions = {}): Promise<void> {
    checkKey(this, key);
    const engine = this.#engine;
    if (engine.untilGone !== undefined) {
      const given = this.#begin(options);
      return withAnySignal([given, this.#over.signal], (signal) =>
        persist(engine.clock, partOf(given, signal), () => engine.untilGone!(key, signal)),
      ).finally(this.#holdProcess());
    }
    for await (const event of this.watch(key, options)) {
      if (event.type === 'delete' && event.key === key) return;
      if (event.type === 'resync' && !event.entries.some((entry) => entry.key === key)) return;
    }
  }

  /** The signal of a call that may begin. @throws its reason; ClosedError */
  #begin(options: CallOptions): AbortSignal | undefined {
    if (this.#closing !== null) throw new ClosedError(`the store (${this.engine})`);
    return checkSignal(checkOptions('options', options).signal);
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#over.abort(new ClosedError(`the store (${this.engine})`));
    await Promise.all(Array.from(this.#sessions, (session) => session.close()));
    await this.#engine.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** The error of a write may bring the news that its session is over. */
function heeded(error: unknown, session: Session | undefined): unknown {
  if (session !== undefined && isQuorateError(error, 'session-lost')) loseSession(session);
  return error;
}

/** The entry of a listing that was written last before a revision. */
function previousIn({ entries }: Listing, revision: bigint): Entry | null {
  let last: Entry | null = null;
  for (const entry of entries) {
    if (entry.revision < revision && (last === null || entry.revision > last.revision)) last = entry;
  }
  return last;
}
