/**
 * The part of a `FleetCache` that keeps local copies of values fetched from other members, so that a popular (hot) key
 * does not overload its owner.
 */
import type { Clock } from '../../../base/core/clock.ts';
import { checkNumber } from '../../../base/core/options.ts';
import { Cache, TTL_RANGE } from '../cache.ts';
import type { CacheOptions, FetchOptions, LoadContext } from '../options.ts';

/** The response of a key's owner to a fetch. */
export interface OwnerResponse<Value> {
  /** Missing if the key does not exist. */
  readonly value?: Value | undefined;
  /**
   * The remaining lifetime of a value that has its own TTL. Compatibility: version 0.2.0 neither sends nor reads this
   * field.
   */
  readonly leftMs?: number | undefined;
}

interface CachedCopy<Value> extends OwnerResponse<Value> {
  readonly value: Value;
  /** The hard expiry time. After it, the copy is not served even during revalidation. */
  expiresAt: number;
}

/** The options that {@link HotCache} needs in addition to those of the member's main cache. */
interface HotCacheOptions<Value> {
  readonly clock: Clock;
  readonly hotTtlMs: number | undefined;
  readonly ownerTimeoutMs: number;
  readonly fetchFromOwner: (key: string, context: LoadContext) => Promise<OwnerResponse<Value>>;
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
      ...rest
    } = mainOptions;
    const ttlMs = hotTtlMs === undefined ? (mainOptions.ttlMs ?? Infinity) : Infinity;
    const fixedTtlMs = typeof ttlMs === 'number' ? ttlMs : Infinity;
    const freshMs = Math.min(fixedTtlMs, checkNumber('hotTtlMs', hotTtlMs ?? 1000, { min: 0, integer: false }));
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
      staleIfErrorMs: 0,
      loadTimeoutMs: ownerTimeoutMs + 2 * loadTimeoutMs, // the owner's load may fail late, and then this member loads
      load: async (key, context) => {
        const { value, leftMs } = await fetchFromOwner(key, context);
        return value === undefined ? undefined : { value, leftMs, expiresAt: Infinity };
      },
    });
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
