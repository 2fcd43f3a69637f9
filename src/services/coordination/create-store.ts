import type { Cancel, Clock } from '../../core/clock.ts';
import { ClosedError, isQuorateError } from '../../core/errors.ts';
import { asInterruption } from '../../core/interruption.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { afterEffects } from '../../core/outcome.ts';
import type { Report } from '../../core/report.ts';
import {
  checkSignal,
  holdProcess,
  linkAbort,
  onAbort,
  withAnySignal,
  observeLease,
  Lifetime,
} from '../../core/waiting/index.ts';
import { closeAfterDrain } from '../../core/waiting/work.ts';
import type { Outage } from '../../engines/client/outage.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { createStoreReporter, SESSION_FAILED, WATCH_FAILED, type StoreOptions } from './background.ts';
import {
  checkKey,
  checkPrefix,
  checkRevision,
  checkSession,
  checkValue,
  checkWriteOptions,
  copyValue,
} from './checks.ts';
import { beginDrain, drainStore, needsDrain } from './drain.ts';
import type { StoreEngine } from './engine.ts';
import type { Entry } from './entry.ts';
import { internalsOf, StoreInternals } from './internals.ts';
import type { OwnWrite, OwnWrites } from './own-writes.ts';
import { runFiniteWait } from './recipes/holders.ts';
import {
  checkTtl,
  RenewingSession,
  SLOW_OPEN_FRACTION,
  loseSession,
  renewEarly,
  type Session,
  type SessionOptions,
} from './session.ts';
import type {
  CoordinationStore,
  Enqueued,
  EnqueueOptions,
  Listing,
  ListOptions,
  PutOptions,
  StoreCapabilities,
  WatchEvent,
  WatchOptions,
  WriteOptions,
} from './store.ts';
import { retryWatch } from './waits.ts';
import { watchEvents } from './watches.ts';

/**
 * Creates a store from an engine. The store validates arguments, renews sessions, and resumes watches after gaps.
 *
 * @throws InvalidOptionError
 * @group Inner
 */
export function createStore(engine: StoreEngine, options: StoreOptions = {}): CoordinationStore {
  return new EngineStore(engine, checkOptionKeys('createStore', options, STORE_KEYS));
}

/**
 * Returns the approximate number of keys under a prefix that has no nested prefixes, or `undefined` if the engine
 * cannot count keys without listing them.
 */
export async function countKeys(store: CoordinationStore, prefix: string): Promise<number | undefined> {
  const { engine, closed } = internalsOf(store);
  if (engine?.count === undefined) return undefined;
  checkPrefix(store, prefix);
  closed.signal.throwIfAborted();
  return engine.count(prefix, undefined);
}

/** The keys of {@link StoreOptions}. */
export const STORE_KEYS = 'onError log random';

/** The store of an engine. Its options are already checked. */
export class EngineStore implements CoordinationStore {
  readonly #engine: StoreEngine;
  readonly #sessions = new Set<Session>();
  readonly #ownWrites = new Set<OwnWrites>();
  readonly #internals: StoreInternals;
  readonly #outage: Outage;
  /** Its `stop` is the drain, during which calls still work. */
  readonly #lifetime: Lifetime;

  constructor(engine: StoreEngine, options: StoreOptions) {
    this.#engine = engine;
    this.#lifetime = new Lifetime(`the store (${engine.name})`);
    this.#internals = StoreInternals.attach(this, options, engine);
    this.#outage = this.#internals.outage;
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

  get watchDelayMs(): number | undefined {
    return this.#engine.watchDelayMs;
  }

  get caps(): StoreCapabilities {
    return this.#engine.caps;
  }

  get clock(): Clock {
    return this.#engine.clock;
  }

  async openSession(options: SessionOptions = {}): Promise<Session> {
    const { clock, minTtlMs } = this.#engine;
    const signal = this.#checkCall(
      checkOptionKeys('openSession', options, 'ttlMs signal onError log', this.#internals.reporter),
    );
    const ttlMs = checkTtl(options, minTtlMs);
    const report = createStoreReporter(this, options, SESSION_FAILED);
    const requestedAt = clock.now();
    const opened = await this.#outage.observe(this.#engine.openSession(ttlMs, signal), signal);
    // The TTL counts from the request. If opening has used up much of it, renew the session before returning it.
    const wasSlowToOpen = clock.now() - requestedAt >= opened.ttlMs * SLOW_OPEN_FRACTION;
    const openedAt = (wasSlowToOpen ? await renewEarly(opened, clock) : null) ?? requestedAt;
    const session = new RenewingSession({
      clock,
      openedAt,
      session: opened,
      report,
      random: this.#internals.random,
      storeOutage: this.#outage,
    });
    this.#sessions.add(session);
    observeLease(clock, opened.ttlMs, () => !session.signal.aborted);
    onAbort(session.signal, () => void this.#removeSessionWhenEnded(session));
    if (this.#lifetime.isClosed) await session.close();
    return session;
  }

  /** Keeps a closing session until the engine has ended it, since closing the engine would cancel that request. */
  async #removeSessionWhenEnded(session: RenewingSession): Promise<void> {
    if (isQuorateError(session.signal.reason, 'closed')) {
      await Promise.resolve(); // the request is sent just after the signal aborts
      await Promise.allSettled([session.close()]);
    }
    this.#sessions.delete(session);
  }

  async get(key: string, options: CallOptions = {}): Promise<Entry | null> {
    checkKey(this, key);
    const signal = this.#checkCall(checkOptionKeys('get', options, 'signal', this.#internals.reporter));
    return this.#outage.observe(this.#engine.get(key, signal), signal);
  }

  /** Not `async`, to save a stack frame and a promise per put. */
  put(key: string, value: string | Uint8Array, options: PutOptions = {}): Promise<bigint> {
    try {
      checkKey(this, key);
      checkValue(this, value);
      const signal = this.#checkCall(
        checkOptionKeys('put', options, 'ifRevision guard session signal', this.#internals.reporter),
      );
      const { ifRevision, guard, session } = checkWriteOptions(this, options);
      let request = this.#engine.put(key, copyValue(value), { ifRevision, guard, session: session?.id }, signal);
      if (this.#engine.isPolled === true)
        request = request.then((revision) => (this.#tellWatches({ key, revision }), revision));
      // Observed only during an outage, to save a promise per put. The caller sees a failure anyway.
      const written = this.#outage.reason === null ? request : this.#outage.observe(request, signal);
      return session === undefined
        ? written
        : written.catch((error: unknown) => Promise.reject(handleWriteError(error, session)));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async delete(key: string, options: WriteOptions = {}): Promise<boolean> {
    checkKey(this, key);
    const signal = this.#checkCall(
      checkOptionKeys('delete', options, 'ifRevision guard signal', this.#internals.reporter),
    );
    const existed = await this.#outage.observe(
      this.#engine.delete(key, checkWriteOptions(this, options), signal),
      signal,
    );
    this.#tellWatches({ key });
    return existed;
  }

  #tellWatches(write: OwnWrite): void {
    for (const writes of this.#ownWrites) writes.add(write);
  }

  async list(prefix: string, options: ListOptions = {}): Promise<Listing> {
    checkPrefix(this, prefix);
    const signal = this.#checkCall(checkOptionKeys('list', options, 'limit signal', this.#internals.reporter));
    const { limit } = options;
    if (limit === undefined) return this.#outage.observe(this.#engine.list(prefix, signal), signal);
    const listing = this.#engine.list(prefix, signal, checkNumber('limit', limit, { min: 1 }));
    const { entries, revision } = await this.#outage.observe(listing, signal);
    return { entries: entries.slice(0, limit), revision };
  }

  async previous(prefix: string, revision: bigint, options: CallOptions = {}): Promise<Entry | null> {
    checkPrefix(this, prefix);
    checkRevision('revision', revision);
    const signal = this.#checkCall(checkOptionKeys('previous', options, 'signal', this.#internals.reporter));
    if (this.#engine.previous !== undefined) return this.#engine.previous(prefix, revision, signal);
    let last: Entry | null = null;
    for (const entry of (await this.#engine.list(prefix, signal)).entries) {
      if (entry.revision < revision && (last === null || entry.revision > last.revision)) last = entry;
    }
    return last;
  }

  async enqueue(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    options: EnqueueOptions = {},
  ): Promise<Enqueued> {
    checkPrefix(this, prefix);
    const signal = this.#checkCall(checkOptionKeys('enqueue', options, 'session signal', this.#internals.reporter));
    const { session } = options;
    if (this.#engine.enqueue === undefined) {
      const revision = await this.put(prefix + name, value, { ...(session && { session }), signal, ifRevision: 0n });
      // The key exists now, so the caller must not take a failed read for a refusal.
      const previous = await this.previous(prefix, revision, { signal }).catch((error: unknown) => {
        throw error === signal?.reason ? error : afterEffects(true, asInterruption(error));
      });
      return { revision, previous };
    }
    checkKey(this, prefix + name);
    checkValue(this, value);
    checkSession(session);
    try {
      const place = await this.#engine.enqueue(prefix, name, copyValue(value), session?.id, signal);
      this.#tellWatches({ key: prefix + name, revision: place.revision });
      return place;
    } catch (error) {
      throw handleWriteError(error, session);
    }
  }

  watch(prefix: string, options: WatchOptions = {}): AsyncIterable<WatchEvent> {
    checkPrefix(this, prefix);
    const signal = this.#checkCall(checkOptionKeys('watch', options, 'signal onError log', this.#internals.reporter));
    return this.#watchUntil(prefix, signal, createStoreReporter(this, options, WATCH_FAILED));
  }

  async *#watchUntil(
    prefix: string,
    signal: AbortSignal | undefined,
    report: Report,
  ): AsyncGenerator<WatchEvent, void, undefined> {
    const controller = new AbortController();
    const unlink = linkAbort(controller, [signal, this.#internals.closed.signal]);
    const unregister = this.#internals.holders.registerWatch(controller);
    let release = this.#holdProcess();
    try {
      controller.signal.throwIfAborted();
      for await (const event of watchEvents({
        store: this,
        engine: this.#engine,
        prefix,
        signal: controller.signal,
        report,
        ownWrites: this.#ownWrites,
      })) {
        release(); // let the process exit while suspended at the yield: the consumer may never call next() again
        yield event;
        release = this.#holdProcess();
      }
    } finally {
      release();
      unregister();
      unlink();
    }
  }

  /**
   * Prevents the process from exiting until the returned function is called. An engine that is polling or reconnecting
   * has no open handle, so the event loop could otherwise run empty during a watch.
   */
  #holdProcess(): Cancel {
    return this.#engine.isInProcess === true ? () => {} : holdProcess(this.clock);
  }

  async untilGone(key: string, options: CallOptions = {}): Promise<void> {
    checkKey(this, key);
    const engine = this.#engine;
    const callerSignal = this.#checkCall(checkOptionKeys('untilGone', options, 'signal', this.#internals.reporter));
    if (engine.untilGone !== undefined) {
      const report = createStoreReporter(this, {}, WATCH_FAILED);
      return withAnySignal([callerSignal, this.#internals.closed.signal], (signal) =>
        retryWatch(this, signal, report, () => engine.untilGone!(key, signal)),
      ).finally(this.#holdProcess());
    }
    await runFiniteWait(async () => {
      for await (const event of this.watch(key, { signal: callerSignal })) {
        if (event.type === 'delete' && event.key === key) return;
        if (event.type === 'resync' && !event.entries.some((entry) => entry.key === key)) return;
      }
    });
  }

  /** Checks that a call may start, and returns its signal. @throws the signal's reason; ClosedError */
  #checkCall(options: CallOptions): AbortSignal | undefined {
    this.#lifetime.requireOpen();
    return checkSignal(options.signal);
  }

  close(): Promise<void> {
    const holders = this.#internals.holders;
    holders.exemptCaller();
    beginDrain(this);
    const closing = closeAfterDrain(null, () => this.#lifetime.stop(() => this.#drainAndClose()));
    return this.#lifetime.isClosed ? closing : holders.unblockHandler(this.clock, closing);
  }

  async #drainAndClose(): Promise<void> {
    if (needsDrain(this)) await drainStore(this);
    await this.#lifetime.close(async () => {
      this.#internals.closed.abort(new ClosedError(`the store (${this.engine})`));
      await Promise.all(Array.from(this.#sessions, (session) => session.close()));
      await this.#engine.close();
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Marks the session as lost if a write failed with `session-lost`. Returns the error. */
function handleWriteError(error: unknown, session: Session | undefined): unknown {
  if (session !== undefined && isQuorateError(error, 'session-lost')) loseSession(session);
  return error;
}

/** Returns the engine of a store that `createStore` created, or `undefined` for any other store. */
export const engineOf = (store: CoordinationStore): StoreEngine | undefined => internalsOf(store).engine;
