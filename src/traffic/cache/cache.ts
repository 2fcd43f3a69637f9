/** The in-memory `Cache`, and its helper `SharedLoads`, which merges concurrent loads of a key. */
import { isOwnTimeout, rejectWithCallerStack } from '../../base/core/caller-stack.js';
import type { Cancel, Clock } from '../../base/core/clock.js';
import { describeValue, InvalidOptionError, OverloadedError, TimeoutError } from '../../base/core/errors.js';
import { checkNumber, checkOptionKeys } from '../../base/core/options.js';
import { reporter, type Report } from '../../base/core/report.js';
import { ignoreRejection } from '../../base/core/callback-results.js';
import { mayLoseTimers } from '../../base/core/system.js';
import { checkSignal, Deadlines, deferred, watchTimeout, holdRequest } from '../../base/waiting/index.js';
import { CachedTime } from './cached-time.js';
import { Entry, type EvictionPolicy } from './entry.js';
import {
  resolveOptions,
  type CacheOptions,
  type CacheStatus,
  type FetchOptions,
  type LoadContext,
  type Loader,
  type SetOptions,
  type CacheSettings,
} from './options.js';

/** The valid range for one value's TTL. A negative TTL means that the value has already expired. */
export const TTL_RANGE = { min: -Infinity, max: Infinity, integer: false };

/**
 * An in-memory cache with limits on the number, size and age of its values. `fetch` loads a missing value once for all
 * concurrent callers.
 *
 * The contents are lost on restart. To share a cache between processes, use `FleetCache` from `quorate/cache/fleet`.
 *
 * O(1) per call. All loads share one timer, and entries have none: an expired entry stays in memory until its key is
 * requested or its space is needed. The cache's time does not advance within synchronous code.
 *
 * If `ttlMs` or `sizeOf` throws, `fetch` returns the value without caching it. Calls in one event loop turn may share a
 * reading of the clock.
 */
export class Cache<Key, Value> {
  readonly #settings: CacheSettings<Key, Value>;
  readonly #options: CacheOptions<Key, Value>;
  readonly #time: CachedTime;
  readonly #entries = new Map<Key, Entry>();
  readonly #loads: SharedLoads<Key, Value> | null;
  readonly #report: Report<[key: Key]>;
  readonly #reportStoreError: Report<[key: Key]>;
  #policy: EvictionPolicy;
  #bytes = 0;
  #hits = 0;
  #staleHits = 0;
  #misses = 0;
  #staleOnError = 0;
  #evictions = 0;

  /** @throws InvalidOptionError */
  constructor(options: CacheOptions<Key, Value> = {}) {
    const settings = resolveOptions(options);
    const { policy: Policy, random, clock, loadTimeoutMs: timeoutMs, maxLoads } = settings;
    const { load } = options;
    this.#settings = settings;
    this.#options = options;
    this.#report = reporter(options, 'a cache could not load a value, and serves the old one');
    this.#reportStoreError = reporter(options, 'a cache could not keep a value that it loaded');
    this.#time = new CachedTime(clock);
    this.#policy = new Policy(random);
    const store = this.#storeLoaded.bind(this);
    this.#loads = load === undefined ? null : new SharedLoads({ load, timeoutMs, maxLoads, clock, store });
  }

  /** Returns the cached value of a key; `undefined` if it is missing or has expired. It never calls `load`. */
  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined && (entry.freshUntil === null || this.#time.now() < entry.freshUntil)) {
      this.#hits++;
      this.#policy.touch(entry);
      return entry.value as Value | undefined;
    }
    this.#misses++;
    return undefined;
  }

  /**
   * Returns the value of a key, and loads it if it is missing; `undefined` if the key does not exist.
   *
   * Concurrent callers share one load. If it fails, they all get its error, and the next call loads again.
   *
   * @throws any error that `load` throws; the signal's reason if it aborts
   * @throws QuorateError with code `timeout` after `loadTimeoutMs`, or with code `overloaded` if `maxLoads` loads are
   * already running
   */
  async fetch(key: Key, options?: FetchOptions): Promise<Value | undefined> {
    const signal = checkSignal(checkOptionKeys('fetch', options, 'signal', this.#options)?.signal);
    const entry = this.#entries.get(key);
    const value = entry?.value as Value | undefined; // read now: a loader may modify the cache and this entry
    const staleMs = this.#staleMsOf(entry);
    if (entry !== undefined && staleMs < this.#settings.staleWhileRevalidateMs) {
      this.#hits++;
      if (staleMs >= 0) this.#staleHits++;
      this.#policy.touch(entry);
      const { earlyRefresh, random } = this.#settings;
      const shouldRefresh =
        staleMs >= 0 || (earlyRefresh > 0 && shouldRefreshEarly(-staleMs, entry.loadMs, earlyRefresh, random));
      if (shouldRefresh) void this.#refresh(key, value);
      return value;
    }
    this.#misses++;
    if (ignoreRejection(this.#options.mayExist?.(key)) === false) return undefined;
    let load: Load<Key, Value> | undefined;
    try {
      load = this.#joinLoad(key, value);
      return await this.#loads!.wait(load, signal);
    } catch (error) {
      const old = this.#entries.get(key); // look it up again: it may have been deleted meanwhile
      if (old === undefined || signal?.aborted || this.#staleMsOf(old) >= this.#settings.staleIfErrorMs) throw error;
      this.#staleOnError++;
      this.#reportOnce(error, key, load);
      return old.value as Value | undefined;
    }
  }

  /**
   * Stores a value; `undefined` records that the key has no value. A running load of this key will not be stored.
   *
   * @throws InvalidOptionError
   */
  set(key: Key, value: Value | undefined, options?: SetOptions): void {
    const ttlMs = checkOptionKeys('set', options, 'ttlMs', this.#options)?.ttlMs;
    this.#loads?.invalidate(key);
    this.#store(key, value, 0, ttlMs === undefined ? undefined : checkNumber('ttlMs', ttlMs, TTL_RANGE));
  }

  /**
   * Removes a key, so that the next `fetch` loads it again. A running load of this key will not be stored. Returns
   * whether the key was cached. Keys are compared as in a `Map`, so `42` does not delete `'42'`.
   */
  delete(key: Key): boolean {
    this.#loads?.invalidate(key);
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#remove(entry);
    return entry !== undefined;
  }

  /** Returns a key's entry without counting it as a use. @internal */
  entryOf(key: Key): Entry | undefined {
    return this.#entries.get(key);
  }

  /** Removes all keys. */
  clear(): void {
    this.#loads?.invalidateAll();
    this.#entries.clear();
    this.#bytes = 0;
    this.#policy = new this.#settings.policy(this.#settings.random);
  }

  /** Returns the current size and the counters. */
  status(): CacheStatus {
    return {
      entries: this.#entries.size,
      bytes: this.#bytes,
      hits: this.#hits,
      staleHits: this.#staleHits,
      misses: this.#misses,
      staleOnError: this.#staleOnError,
      evictions: this.#evictions,
      loading: this.#loads?.size ?? 0,
      loads: this.#loads?.started ?? 0,
      failedLoads: this.#loads?.failed ?? 0,
    };
  }

  /** How long ago the entry expired; negative while it is fresh. */
  #staleMsOf(entry: Entry | undefined): number {
    if (entry === undefined) return Infinity;
    return entry.freshUntil === null ? -Infinity : this.#time.now() - entry.freshUntil;
  }

  #joinLoad(key: Key, previous: Value | undefined): Load<Key, Value> {
    if (this.#loads === null)
      throw new InvalidOptionError('load', undefined, 'a function that loads a value, or fetch cannot be used');
    return this.#loads.join(key, previous);
  }

  /** Loads a key in the background, unless it is being loaded. */
  async #refresh(key: Key, previous: Value | undefined): Promise<void> {
    if (this.#loads === null || this.#loads.has(key)) return;
    let load: Load<Key, Value> | undefined;
    try {
      load = this.#joinLoad(key, previous);
      await load.result.promise;
    } catch (error) {
      this.#reportOnce(error, key, load);
    }
  }

  /**
   * Reports a failed load once, however many callers were waiting for it.
   *
   * @param load - `undefined` if the load never started because of `maxLoads`
   */
  #reportOnce(error: unknown, key: Key, load: Load<Key, Value> | undefined): void {
    if (load?.isReported === true) return;
    if (load !== undefined) load.isReported = true;
    this.#report(error, key);
  }

  /** Caches a loaded value. An error from `ttlMs` or `sizeOf` is reported, but does not fail the load. */
  #storeLoaded(key: Key, value: Value | undefined, loadMs: number): void {
    try {
      this.#store(key, value, loadMs);
    } catch (error) {
      const outdated = this.#entries.get(key);
      if (outdated !== undefined) this.#remove(outdated);
      this.#reportStoreError(error, key);
    }
  }

  #store(key: Key, value: Value | undefined, loadMs: number, ttlMs = this.#ttlOf(value, key)): void {
    const { maxBytes } = this.#settings;
    const size = this.#sizeOf(value, key);
    const freshUntil = ttlMs === Infinity ? null : this.#time.now() + ttlMs;
    const existing = this.#entries.get(key);
    if (size > maxBytes) return void (existing !== undefined && this.#remove(existing));
    const entry = existing ?? this.#allocateEntry(key, size);
    this.#bytes += size - entry.size;
    entry.value = value;
    entry.size = size;
    entry.freshUntil = freshUntil;
    entry.loadMs = loadMs;
    if (existing === undefined) {
      this.#entries.set(key, entry);
      this.#policy.add(entry);
    } else {
      this.#policy.touch(entry);
      while (this.#bytes > maxBytes) this.#evict();
    }
  }

  /**
   * Evicts entries until `size` more bytes fit, and returns an entry for `key`. Reuses the last evicted entry object,
   * because garbage collection would otherwise dominate the cost of an insert.
   */
  #allocateEntry(key: Key, size: number): Entry {
    const { maxBytes, maxEntries } = this.#settings;
    let entry: Entry | undefined;
    while (this.#entries.size >= maxEntries || this.#bytes + size > maxBytes) entry = this.#evict();
    entry ??= new Entry();
    entry.key = key;
    entry.size = entry.mark = 0;
    return entry;
  }

  #ttlOf(value: Value | undefined, key: Key): number {
    const { ttlMs, notFoundTtlMs } = this.#settings;
    if (value === undefined) return notFoundTtlMs;
    return typeof ttlMs === 'function' ? checkNumber('ttlMs(value)', ttlMs(value, key), TTL_RANGE) : ttlMs;
  }

  #sizeOf(value: Value | undefined, key: Key): number {
    const { sizeOf } = this.#options;
    if (value === undefined || sizeOf === undefined) return 1;
    const size = checkNumber('sizeOf(value)', sizeOf(value, key), { min: 0, integer: false });
    return Math.max(1, Math.ceil(size)); // an empty string has size 0
  }

  #evict(): Entry {
    this.#evictions++;
    const entry = this.#policy.evict();
    this.#untrack(entry);
    return entry;
  }

  #remove(entry: Entry): void {
    this.#policy.remove(entry);
    this.#untrack(entry);
  }

  #untrack(entry: Entry): void {
    this.#entries.delete(entry.key as Key);
    this.#bytes -= entry.size;
  }
}

/**
 * Whether to refresh a value that is still fresh for `remainingMs`: XFetch (Vattani et al. 2015). Each caller decides
 * at random, so the first refresh starts roughly one load duration before expiry.
 */
function shouldRefreshEarly(remainingMs: number, loadMs: number, eagerness: number, random: () => number): boolean {
  return -loadMs * eagerness * Math.log(random()) >= remainingMs;
}

/** One load of a key, shared by all waiting callers. It is also the context passed to the loader. */
class Load<Key, Value> implements LoadContext {
  readonly key: Key;
  readonly previous: Value | undefined;
  readonly startedAt: number;
  readonly result = deferred<Value | undefined>();
  /**
   * On Cloudflare Workers, the HTTP request that started the load is kept alive until this is called, because other
   * requests may be waiting for the load.
   */
  readonly releaseRequest = holdRequest();
  /** The number of callers waiting for the result. */
  waiters = 0;
  /** Whether its failure was reported. */
  isReported = false;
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
  /** Caches a loaded value. Not called if the key was deleted or set during the load. */
  readonly store: (key: Key, value: Value | undefined, tookMs: number) => void;
}

/**
 * Coalesces concurrent loads of the same key. A load is aborted when its last caller cancels, and the next caller
 * starts a new load.
 */
class SharedLoads<Key, Value> {
  /** The number of loads started. */
  started = 0;
  /** The number of loads that failed or timed out. */
  failed = 0;
  readonly #options: SharedLoadsOptions<Key, Value>;
  /** The load that new callers join, for each key. */
  readonly #current = new Map<Key, Load<Key, Value>>();
  /** All running loads, including invalidated loads. */
  readonly #inFlight = new Set<Load<Key, Value>>();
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
        if (--load.waiters === 0 && this.#end(load)) load.abort(reason);
      };
      const { clock } = this.#options;
      const timeoutMs = mayLoseTimers() ? this.#remainingMs(load) : Infinity;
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
  }

  /** Marks all running loads as stale. */
  invalidateAll(): void {
    this.#current.clear();
  }

  #begin(key: Key, previous: Value | undefined): Load<Key, Value> {
    const { clock, maxLoads, timeoutMs } = this.#options;
    if (this.#inFlight.size >= maxLoads) throw new OverloadedError('the number of running loads', maxLoads);
    const load = new Load(key, previous, clock.now());
    this.started++;
    this.#current.set(key, load);
    this.#inFlight.add(load);
    this.#deadlines.add(load, load.startedAt + timeoutMs);
    void this.#run(load);
    return load;
  }

  async #run(load: Load<Key, Value>): Promise<void> {
    const { load: loader, store, clock } = this.#options;
    const { key, startedAt } = load;
    try {
      const value = await loader(key, load, load.previous);
      if (!this.#inFlight.has(load)) return;
      if (this.#current.get(key) === load) store(key, value, clock.now() - startedAt);
      this.#end(load);
      load.result.resolve(value);
    } catch (error) {
      this.#fail(load, error);
    }
  }

  #remainingMs(load: Load<Key, Value>): number {
    return load.startedAt + this.#options.timeoutMs - this.#options.clock.now();
  }

  /**
   * Times out overdue loads on platforms that may discard timers. Otherwise such a load would block its key, and count
   * towards `maxLoads`, forever.
   */
  #timeOutOverdue(): void {
    if (!mayLoseTimers()) return;
    for (const load of this.#inFlight) {
      if (this.#remainingMs(load) > 0) return;
      this.#timeOut(load);
    }
  }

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
    return this.#inFlight.delete(load);
  }
}
