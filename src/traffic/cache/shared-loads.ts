/** Merges the concurrent loads of a key, and decides which loaded values a `Cache` may store. */
import { isOwnTimeout, rejectWithCallerStack } from '../../core/caller-stack.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { evictOldest } from '../../core/collections/evict.ts';
import { describeValue, OverloadedError, TimeoutError } from '../../core/errors.ts';
import { throwIfFailure } from '../../core/response.ts';
import { Deadlines, timerBackup, watchTimeout, holdRequest } from '../../core/waiting/index.ts';
import type { EvictionQueue } from './eviction-queue.ts';
import type { LoadContext, Loader } from './options.ts';

/** How many keys may have abandoned loads whose results are still stored. */
const MAX_ABANDONED = 10_000;

/** One load of a key, shared by all waiting callers. It is also the context passed to the loader. */
export class Load<Key, Value> implements LoadContext {
  readonly key: Key;
  readonly previous: Value | undefined;
  readonly startedAt: number;
  readonly result = Promise.withResolvers<Value | undefined>();
  /**
   * On Cloudflare Workers, the HTTP request that started the load is kept alive until this is called, because other
   * requests may be waiting for the load.
   */
  readonly releaseRequest = holdRequest();
  /** The number of callers waiting for the result. */
  waiters = 0;
  /** Whether its failure was reported. */
  isReported = false;
  /** Set when its last caller cancels: see `SharedLoads.#abandoned`. */
  ticket: symbol | undefined;
  /** Lets `onEvict` have `previous`, which the loader may use or return until the load ends. */
  releasePrevious: Cancel | undefined;
  #controller: AbortController | null = null;
  #aborted: { readonly reason: unknown } | null = null;

  constructor(key: Key, previous: Value | undefined, startedAt: number) {
    this.key = key;
    this.previous = previous;
    this.startedAt = startedAt;
  }

  /** The loader's abort signal. It is created lazily, because many loaders never use it. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#aborted !== null) this.#controller.abort(this.#aborted.reason);
    }
    return this.#controller.signal;
  }

  /** Whether the loader has read its signal. If so, an abort may have cut its result short. */
  get hasReadSignal(): boolean {
    return this.#controller !== null;
  }

  abort(reason: unknown): void {
    this.#aborted = { reason };
    this.#controller?.abort(reason);
  }
}

/** Options of {@link SharedLoads}. */
interface SharedLoadsOptions<Key, Value> {
  readonly load: Loader<Key, Value>;
  readonly timeoutMs: number;
  readonly maxLoads: number;
  readonly clock: Clock;
  /** Caches a loaded value. */
  readonly store: (load: Load<Key, Value>, value: Value | undefined, tookMs: number) => void;
  /** Called instead of `store` if the value may be outdated or incomplete. */
  readonly discard: (load: Load<Key, Value>, value: Value | undefined) => void;
  /** `null` without `onEvict`. */
  readonly evicted: EvictionQueue<Key, Value> | null;
}

/**
 * Coalesces concurrent loads of the same key. A load is aborted when its last caller cancels, and the next caller
 * starts a new load. If the aborted load cannot be cancelled, its result is still stored.
 */
export class SharedLoads<Key, Value> {
  /** The number of loads started. */
  started = 0;
  /** The number of loads that failed or timed out. */
  failed = 0;
  readonly #options: SharedLoadsOptions<Key, Value>;
  /** The load that new callers join, for each key. */
  readonly #current = new Map<Key, Load<Key, Value>>();
  /** All running loads, including invalidated loads. */
  readonly #inFlight = new Set<Load<Key, Value>>();
  /**
   * For each key, the ticket that its abandoned loads share. They may store their result while it is here. Any change
   * of the key removes it, so a late result never overwrites a newer value.
   */
  readonly #abandoned = new Map<Key, symbol>();
  readonly #deadlines: Deadlines<Load<Key, Value>>;

  constructor(options: SharedLoadsOptions<Key, Value>) {
    this.#options = options;
    this.#deadlines = new Deadlines({
      clock: options.clock,
      count: () => this.#inFlight.size,
      isOpen: (load) => this.#inFlight.has(load),
      expire: (load) => this.#timeOut(load),
    });
  }

  /** The number of running loads. */
  get size(): number {
    return this.#inFlight.size;
  }

  /** Whether the key has a running load that a new caller would join. */
  has(key: Key): boolean {
    this.#timeOutOverdue();
    return this.#current.has(key);
  }

  /** Whether this is the key's running load, and no change of the key has made it stale. */
  isCurrent(key: Key, load: LoadContext): boolean {
    return this.#current.get(key) === load;
  }

  /** Joins the key's running load, or starts one. @throws OverloadedError */
  join(key: Key, previous: Value | undefined): Load<Key, Value> {
    this.#timeOutOverdue();
    const load = this.#current.get(key) ?? this.#begin(key, previous);
    load.waiters++;
    return load;
  }

  /** Waits for a joined load, and keeps the process alive. @throws the load's error, or the signal's reason */
  wait(load: Load<Key, Value>, signal: AbortSignal | undefined): Promise<Value | undefined> {
    return new Promise((resolve, reject) => {
      const leave = (reason: unknown): void => {
        reject(reason);
        if (--load.waiters === 0) this.#abandon(load, reason);
      };
      const { clock } = this.#options;
      const timeoutMs = this.#backupTimeoutMs(load) ?? Infinity;
      let unwatch: Cancel = () => {};
      const fail = (error: unknown): void =>
        isOwnTimeout(error, signal) ? resolve(rejectWithCallerStack(error)) : reject(error);
      load.result.promise.then(resolve, fail).finally(() => unwatch());
      if (signal?.aborted === true) leave(signal.reason); // the loader itself aborted the signal
      else unwatch = watchTimeout({ clock, timeoutMs, signal }, () => reject(this.#timeOut(load)), leave);
    });
  }

  /** Marks the key's running load as stale. Its waiters still get the result, but the result is not cached. */
  invalidate(key: Key): void {
    this.#current.delete(key);
    this.#abandoned.delete(key);
  }

  /** Marks all running loads as stale. */
  invalidateAll(): void {
    this.#current.clear();
    this.#abandoned.clear();
  }

  #begin(key: Key, previous: Value | undefined): Load<Key, Value> {
    const { clock, maxLoads, timeoutMs } = this.#options;
    if (this.#inFlight.size >= maxLoads) throw new OverloadedError('the number of running loads', maxLoads);
    const load = new Load(key, previous, clock.now());
    if (previous !== undefined) load.releasePrevious = this.#options.evicted?.hold(key, previous);
    this.started++;
    this.#current.set(key, load);
    this.#inFlight.add(load);
    this.#deadlines.add(load, load.startedAt + timeoutMs);
    void this.#run(load);
    return load;
  }

  async #run(load: Load<Key, Value>): Promise<void> {
    const { load: loader, store, discard, clock, evicted } = this.#options;
    const { key, startedAt } = load;
    try {
      const value = await loader(key, load, load.previous);
      throwIfFailure('load', value);
      const mayStore = this.#mayStore(load);
      if (this.#end(load)) load.result.resolve(value);
      if (mayStore) this.#abandoned.delete(key);
      const finish = (): void => (mayStore ? store(load, value, clock.now() - startedAt) : discard(load, value));
      if (evicted === null) finish();
      else evicted.deliver(value, finish);
    } catch (error) {
      this.#fail(load, error);
    }
  }

  #mayStore(load: Load<Key, Value>): boolean {
    if (load.ticket === undefined) return this.#current.get(load.key) === load;
    return this.#abandoned.get(load.key) === load.ticket && !load.hasReadSignal && this.#remainingMs(load) > 0;
  }

  #abandon(load: Load<Key, Value>, reason: unknown): void {
    if (this.#current.get(load.key) === load && !load.hasReadSignal) {
      load.ticket = this.#abandoned.get(load.key) ?? Symbol();
      evictOldest(this.#abandoned.set(load.key, load.ticket), MAX_ABANDONED);
    }
    if (this.#end(load)) load.abort(reason);
  }

  #remainingMs(load: Load<Key, Value>): number {
    return load.startedAt + this.#options.timeoutMs - this.#options.clock.now();
  }

  /** The delay of a caller's own timer, which times out the load if the load's timer is lost. */
  readonly #backupTimeoutMs = timerBackup((load: Load<Key, Value>) => this.#remainingMs(load));

  /** A load whose timer was lost would otherwise block its key, and count towards `maxLoads`, forever. */
  readonly #timeOutOverdue = timerBackup(() => {
    for (const load of this.#inFlight) {
      if (this.#remainingMs(load) > 0) return;
      this.#timeOut(load);
    }
  });

  #timeOut(load: Load<Key, Value>): TimeoutError {
    const error = new TimeoutError(`the load of ${describeValue(load.key)}`, this.#options.timeoutMs);
    if (!this.#inFlight.has(load)) return error;
    this.#fail(load, error);
    load.abort(error);
    return error;
  }

  #fail(load: Load<Key, Value>, error: unknown): void {
    if (!this.#end(load)) return;
    this.failed++;
    load.result.reject(error);
  }

  /** Unregisters a load, and returns whether it was still running. */
  #end(load: Load<Key, Value>): boolean {
    if (this.#current.get(load.key) === load) this.#current.delete(load.key);
    this.#deadlines.delete(load);
    load.releaseRequest();
    load.releasePrevious?.();
    return this.#inFlight.delete(load);
  }
}
