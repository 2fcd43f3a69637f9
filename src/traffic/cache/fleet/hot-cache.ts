/**
 * The part of a `FleetCache` that keeps local copies of values fetched from other members, so that a popular (hot) key
 * does not overload its owner.
 */
import type { Clock } from '../../../core/clock.ts';
import { checkNumber } from '../../../core/options.ts';
import { Cache, TTL_RANGE } from '../cache.ts';
import type { CacheOptions, FetchOptions } from '../options.ts';

/** The response of a key's owner to a fetch. */
export interface OwnerResponse<Value> {
  /** Missing if the key does not exist. */
  readonly value?: Value | undefined;
  /** The remaining lifetime of a value that has its own TTL. */
  readonly leftMs?: number | undefined;
  /** How much longer the value may stand in for a failed load. Missing if the owner knows no limit. */
  readonly usableMs?: number | undefined;
  /** Set if the owner has sent its expired value instead of loading the key, because the request asked for that. */
  readonly isExpired?: boolean;
}

interface CachedCopy<Value> {
  readonly value: Value;
  readonly leftMs: number | undefined;
  /** Until when the copy may stand in for a failed load. It is counted from the expiry of the owner's value. */
  readonly usableUntil: number;
  /** The hard expiry time. After it, the copy is not served even during revalidation. */
  expiresAt: number;
}

/** The options that {@link HotCache} needs in addition to those of the member's main cache. */
interface HotCacheOptions<Value> {
  readonly clock: Clock;
  readonly hotTtlMs: number | undefined;
  readonly ownerTimeoutMs: number;
  readonly fetchFromOwner: (key: string, signal: AbortSignal, wantsExpired: boolean) => Promise<OwnerResponse<Value>>;
}

/** The hot cache's capacity, as a fraction of the main cache's and in addition to it. */
const HOT_SHARE = 1 / 8;

/**
 * Caches short-lived copies of values that other members own. Unless `hotTtlMs` is set, `ttlMs` also limits their
 * lifetime.
 */
export class HotCache<Value> {
  readonly cache: Cache<string, CachedCopy<Value>>;
  readonly #clock: Clock;

  constructor(
    mainOptions: Omit<CacheOptions<string, Value>, 'onEvict'>,
    { clock, hotTtlMs, ownerTimeoutMs, fetchFromOwner }: HotCacheOptions<Value>,
  ) {
    const {
      maxEntries,
      maxBytes,
      sizeOf,
      loadTimeoutMs = 30_000,
      staleWhileRevalidateMs: graceMs = 0,
      staleIfErrorMs = 0,
      ...rest
    } = mainOptions;
    const ttlMs = hotTtlMs === undefined ? (mainOptions.ttlMs ?? Infinity) : Infinity;
    const fixedTtlMs = typeof ttlMs === 'number' ? ttlMs : Infinity;
    const freshMs = Math.min(fixedTtlMs, checkNumber('hotTtlMs', hotTtlMs ?? 1000, { min: 0, integer: false }));
    const copyOf = ({
      value,
      leftMs,
      usableMs = staleIfErrorMs,
    }: OwnerResponse<Value>): CachedCopy<Value> | undefined =>
      value === undefined ? undefined : { value, leftMs, usableUntil: clock.now() + usableMs, expiresAt: Infinity };
    const usableUntilOf = (copy: CachedCopy<Value> | undefined): number => copy?.usableUntil ?? -Infinity;
    this.#clock = clock;
    this.cache = new Cache<string, CachedCopy<Value>>({
      ...rest,
      ...(maxEntries === undefined ? {} : { maxEntries: Math.ceil(maxEntries * HOT_SHARE) }),
      ...(maxBytes === undefined ? {} : { maxBytes: Math.ceil(maxBytes * HOT_SHARE) }),
      ...(sizeOf === undefined ? {} : { sizeOf: ({ value }, key) => sizeOf(value, key) }),
      ttlMs: (copy, key) => {
        if (typeof ttlMs === 'number') return freshMs;
        const leftMs = copy.leftMs ?? checkNumber('ttlMs(value)', ttlMs(copy.value, key), TTL_RANGE) + graceMs;
        copy.expiresAt = clock.now() + leftMs;
        return Math.min(freshMs, leftMs);
      },
      notFoundTtlMs: freshMs,
      // Serve stale copies while revalidating, so that a hung owner blocks callers only once.
      staleWhileRevalidateMs: Math.min(ownerTimeoutMs, fixedTtlMs + graceMs - freshMs),
      loadTimeoutMs: ownerTimeoutMs + 2 * loadTimeoutMs, // the owner's load may fail late, and then this member loads
      load: async (key, context, previous) => {
        // The owner does not know when callers time out, so a member without a copy first gets the expired value.
        const wantsExpired = staleIfErrorMs > 0 && usableUntilOf(previous) <= clock.now();
        const response = await fetchFromOwner(key, context.signal, wantsExpired);
        const copy = copyOf(response);
        if (response.isExpired !== true) return copy;
        if (copy !== undefined) this.cache.storeExpired(key, copy, context);
        return copyOf(await fetchFromOwner(key, context.signal, false));
      },
    });
    if (staleIfErrorMs > 0) this.cache.usableUntilOf = usableUntilOf;
  }

  async fetch(key: string, options?: FetchOptions): Promise<Value | undefined> {
    const entry = this.cache.entryOf(key);
    const expiryTime = (entry?.value as CachedCopy<Value> | undefined)?.expiresAt ?? Infinity;
    // Past its hard expiry, a copy must not be served. Mark it as expired instead of deleting it: `delete` would also
    // invalidate a running load, which this caller can join.
    if (expiryTime < Infinity && expiryTime <= this.#clock.now()) entry!.freshUntil = -Infinity;
    return (await this.cache.fetch(key, options))?.value;
  }
}
