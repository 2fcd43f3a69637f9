import { ignoreRejection } from '../../core/callback-results.ts';
import { isOutOfTime } from '../../core/calls/verdict.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { type Report, Reporter, type Warner } from '../../core/report.ts';
import { CachedTime, checkSignal } from '../../core/waiting/index.ts';
import { Entry, type EvictionPolicy } from './entry.ts';
import { EvictionQueue } from './eviction-queue.ts';
import {
  resolveOptions,
  type CacheOptions,
  type CacheStatus,
  type EvictionReason,
  type FetchOptions,
  type LoadContext,
  type SetOptions,
  type CacheSettings,
} from './options.ts';
import { SharedLoads, type Load } from './shared-loads.ts';

/** The valid range for one value's TTL. A negative TTL means that the value has already expired. */
export const TTL_RANGE = { min: -Infinity, max: Infinity, integer: false };

/**
 * An in-memory cache with limits on the number, size and age of its values. `fetch` loads a missing value once for all
 * concurrent callers.
 *
 * The contents are lost on restart. To share a cache between processes, use `FleetCache` from `quorate/cache/fleet`.
 *
 * A hit is O(1), and an eviction by the default policy amortized O(log n). All loads share one timer, and entries have
 * none: an expired entry stays in memory until its key is requested or its space is needed. Calls in one event loop
 * turn may share a reading of the clock, which does not advance within synchronous code.
 *
 * If `ttlMs` or `sizeOf` throws, `fetch` returns the value without caching it.
 *
 * - The signal in `load(key, { signal })` aborts when every caller has given up, or after 30 s (`loadTimeoutMs`). A
 *   load that never reads its signal is cached even if every caller has given up.
 * - If each miss is followed by a load or a `set`, the default policy has at most about 3 % more misses than LRU. A key
 *   that you `set` without a miss, such as a session at login, stays at least as long as in LRU.
 * - `has` and `keys` do not count as uses, and leave out keys that were not found. `has` is true only for a fresh
 *   value. `keys` also lists expired values that `fetch` may still return, so a loop that deletes by prefix finds them.
 * - If a load removes a value, or has it as `previous`, `onEvict` waits until the load's callers have their result.
 * - To avoid transferring an unchanged value, return `previous` from `load(key, context, previous)`.
 */
export class Cache<Key, Value> {
  readonly #settings: CacheSettings<Key, Value>;
  readonly #options: CacheOptions<Key, Value>;
  readonly #warner: Warner;
  readonly #time: CachedTime;
  readonly #entries = new Map<Key, Entry>();
  /** The "not found" entries, oldest first. Empty unless `maxNotFound` limits them. */
  readonly #notFound = new Set<Entry>();
  /** `null` without `onEvict`. Each public call flushes it after its last change. */
  readonly #evicted: EvictionQueue<Key, Value> | null;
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
  /** Until when a value may stand in for a failed load. If set, it replaces `staleIfErrorMs`. @internal */
  usableUntilOf: ((value: Value | undefined) => number) | undefined;

  /** @throws InvalidOptionError */
  constructor(options: CacheOptions<Key, Value> = {}) {
    const settings = resolveOptions(options);
    const { clock, loadTimeoutMs: timeoutMs, maxLoads } = settings;
    const { load, onEvict } = options;
    this.#settings = settings;
    this.#options = options;
    const reporter = (this.#warner = new Reporter(options));
    this.#report = reporter.failures('a cache could not load a value, and serves the old one');
    this.#reportStoreError = reporter.failures('a cache could not keep a value that it loaded');
    this.#time = new CachedTime(clock);
    this.#policy = settings.createPolicy();
    const report = reporter.failures("a cache's onEvict failed");
    const isCached = (key: Key, value: Value): boolean => this.#entries.get(key)?.value === value;
    const evicted = onEvict === undefined ? null : new EvictionQueue({ onEvict, report, clock, isCached });
    const [store, discard] = [this.#storeLoaded.bind(this), this.#discardLoaded.bind(this)];
    this.#evicted = evicted;
    this.#loads =
      load === undefined ? null : new SharedLoads({ load, timeoutMs, maxLoads, clock, store, discard, evicted });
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
    this.#policy.miss?.(key, true);
    if (entry !== undefined && this.#evicted !== null) this.#releaseExpired(entry);
    return undefined;
  }

  /** Whether `get` would return a value: false if it has expired, or for a "not found". It does not count as a use. */
  has(key: Key): boolean {
    const entry = this.#entries.get(key);
    if (entry === undefined) this.#policy.miss?.(key, false);
    return entry?.value !== undefined && this.#staleMsOf(entry) < 0;
  }

  /**
   * Returns the keys that have a value, in the order in which they were added. Expired values are included only while
   * `fetch` may still return them. It does not count as a use, and later changes do not affect the result. O(n).
   */
  keys(): IterableIterator<Key> {
    const keys: Key[] = [];
    for (const [key, entry] of this.#entries) if (entry.value !== undefined && this.#isUsable(entry)) keys.push(key);
    return keys.values();
  }

  /**
   * Returns the value of a key, and loads it if it is missing; `undefined` if the key does not exist.
   *
   * Concurrent callers share one load. If it fails, they all get its error, and the next call loads again.
   *
   * @throws any error that `load` throws or returns; the signal's reason if it aborts, unless it timed out and
   * `staleIfErrorMs` allows an expired value
   * @throws QuorateError with code `timeout` after `loadTimeoutMs`, or with code `overloaded` if `maxLoads` loads are
   * already running
   */
  async fetch(key: Key, options?: FetchOptions): Promise<Value | undefined> {
    const signal = checkSignal(checkOptionKeys('fetch', options, 'signal', this.#warner)?.signal);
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
    this.#policy.miss?.(key, true);
    if (ignoreRejection(this.#options.mayExist?.(key)) === false) return undefined;
    let load: Load<Key, Value> | undefined;
    try {
      load = this.#joinLoad(key, value);
      return await this.#loads!.wait(load, signal);
    } catch (error) {
      const old = this.#entries.get(key); // look it up again: it may have been deleted meanwhile
      if (old === undefined || !this.#mayStandIn(old)) throw error;
      // An expired "not found" would hide the caller's timeout.
      if (signal?.aborted === true && (old.value === undefined || !isOutOfTime(signal))) throw error;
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
    const ttlMs = checkOptionKeys('set', options, 'ttlMs', this.#warner)?.ttlMs;
    const checkedTtlMs = ttlMs === undefined ? undefined : checkNumber('ttlMs', ttlMs, TTL_RANGE);
    this.#loads?.invalidate(key);
    const isHeld = this.#evicted !== null && this.#entries.get(key)?.value === value;
    if (!this.#store(key, value, 0, checkedTtlMs) && !isHeld) this.#evicted?.add(value, key, 'discard');
    this.#evicted?.flush();
  }

  /**
   * Removes a key, so that the next `fetch` loads it again. A running load of this key will not be stored. Returns
   * whether the key was cached. Keys are compared as in a `Map`, so `42` does not delete `'42'`.
   */
  delete(key: Key): boolean {
    this.#loads?.invalidate(key);
    const entry = this.#entries.get(key);
    if (entry === undefined) this.#policy.forget?.(key);
    else this.#remove(entry, 'delete');
    this.#evicted?.flush();
    return entry !== undefined;
  }

  /** Returns a key's entry without counting it as a use. @internal */
  entryOf(key: Key): Entry | undefined {
    return this.#entries.get(key);
  }

  /** Lets a running load store an expired value, for callers that give up before the load ends. @internal */
  storeExpired(key: Key, value: Value, load: LoadContext): void {
    if (this.#loads!.isCurrent(key, load)) this.#store(key, value, 0, -Infinity);
  }

  /** Removes all keys. */
  clear(): void {
    this.#loads?.invalidateAll();
    if (this.#evicted !== null) for (const entry of this.#entries.values()) this.#release(entry, 'delete');
    this.#entries.clear();
    this.#notFound.clear();
    this.#bytes = 0;
    this.#policy = this.#settings.createPolicy();
    this.#evicted?.flush();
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

  /** Whether `fetch` may return the entry instead of an error. */
  #mayStandIn(entry: Entry): boolean {
    if (this.usableUntilOf === undefined) return this.#staleMsOf(entry) < this.#settings.staleIfErrorMs;
    return this.#time.now() < this.usableUntilOf(entry.value as Value | undefined);
  }

  /** Whether the entry is fresh, or within one of the stale periods. */
  #isUsable(entry: Entry): boolean {
    return this.#staleMsOf(entry) < Math.max(this.#settings.staleWhileRevalidateMs, this.#settings.staleIfErrorMs);
  }

  /** Removes an expired entry, unless `fetch` may still return it or a running load has it as `previous`. */
  #releaseExpired(entry: Entry): void {
    if (this.#isUsable(entry) || this.#loads?.has(entry.key as Key) === true) return;
    this.#remove(entry, 'expire');
    this.#evicted?.flush();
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
  #storeLoaded(load: Load<Key, Value>, value: Value | undefined, loadMs: number): void {
    const { key } = load;
    const isHeld = this.#evicted !== null && this.#entries.get(key)?.value === value;
    // The loader returned `previous`, but that value has left meanwhile, so `onEvict` gets it.
    if (this.#evicted !== null && !isHeld && value !== undefined && value === load.previous) return;
    let isStored = false;
    try {
      isStored = this.#store(key, value, loadMs);
    } catch (error) {
      const outdated = this.#entries.get(key);
      if (outdated !== undefined) this.#remove(outdated, 'set');
      this.#reportStoreError(error, key);
    }
    if (!isStored && !isHeld) this.#discardLoaded(load, value);
  }

  /** Passes a loaded value that was not stored to `onEvict`. */
  #discardLoaded({ key, previous }: Load<Key, Value>, value: Value | undefined): void {
    if (value !== previous && value !== this.#entries.get(key)?.value) this.#evicted?.add(value, key, 'discard');
  }

  /** Stores a value, and returns whether it fits. If not, the key's old value is removed. */
  #store(key: Key, value: Value | undefined, loadMs: number, ttlMs = this.#ttlOf(value, key)): boolean {
    const { maxBytes, maxNotFound } = this.#settings;
    const size = this.#sizeOf(value, key);
    const freshUntil = ttlMs === Infinity ? null : this.#time.now() + ttlMs;
    const existing = this.#entries.get(key);
    if (size > maxBytes) {
      if (existing === undefined) this.#policy.forget?.(key);
      else this.#remove(existing, 'set');
      return false;
    }
    if (existing !== undefined && existing.value !== value) this.#release(existing, 'set');
    const entry = existing ?? this.#allocateEntry(key, size);
    const addedBytes = size - entry.size;
    this.#bytes += addedBytes;
    entry.value = value;
    entry.size = size;
    entry.freshUntil = freshUntil;
    entry.loadMs = loadMs;
    if (value === undefined && maxNotFound < Infinity) this.#notFound.add(entry);
    if (existing === undefined) {
      this.#entries.set(key, entry);
      this.#policy.add(entry);
    } else {
      if (this.#policy.touchReplaced) this.#policy.touchReplaced(entry, addedBytes);
      else this.#policy.touch(entry);
      while (this.#bytes > maxBytes) this.#evict();
    }
    if (this.#notFound.size > maxNotFound) this.#trimNotFound();
    return true;
  }

  /** Evicts the oldest eighth of the "not found" entries at once, because finding the start of a `Set` is not O(1). */
  #trimNotFound(): void {
    for (const entry of this.#notFound) {
      if (this.#notFound.size <= (7 / 8) * this.#settings.maxNotFound) return;
      this.#evictions++;
      this.#remove(entry, 'evict');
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
    this.#untrack(entry, 'evict');
    return entry;
  }

  #remove(entry: Entry, reason: EvictionReason): void {
    this.#policy.remove(entry);
    this.#untrack(entry, reason);
  }

  #untrack(entry: Entry, reason: EvictionReason): void {
    this.#entries.delete(entry.key as Key);
    this.#bytes -= entry.size;
    this.#release(entry, reason);
  }

  /** Records that an entry loses its value, or stops being a "not found". */
  #release(entry: Entry, reason: EvictionReason): void {
    if (entry.value === undefined) return void this.#notFound.delete(entry);
    if (this.#evicted === null) return;
    const hasExpired = reason !== 'delete' && this.#staleMsOf(entry) >= 0;
    this.#evicted.add(entry.value as Value, entry.key as Key, hasExpired ? 'expire' : reason);
  }
}

/**
 * Whether to refresh a value that is still fresh for `remainingMs`: XFetch (Vattani et al. 2015). Each caller decides
 * at random, so the first refresh starts roughly one load duration before expiry.
 */
function shouldRefreshEarly(remainingMs: number, loadMs: number, eagerness: number, random: () => number): boolean {
  return -loadMs * eagerness * Math.log(random()) >= remainingMs;
}
