import type { Clock } from '../../../base/core/clock.js';
import { checkNumber } from '../../../base/core/options.js';
import { Cache, TIME_LEFT } from '../cache.js';
import type { CacheOptions, FetchOptions, LoadContext } from '../options.js';

/** What the owner of a key answers. */
export interface Answer<Value> {
  /** Missing if the key does not exist. */
  readonly value?: Value | undefined;
  /** How long a value with a lifetime of its own may still be used. Members of 0.2.0 neither send nor read it. */
  readonly leftMs?: number | undefined;
}

interface Copy<Value> extends Answer<Value> {
  readonly value: Value;
  /** From this time on, it is not used even while the owner is asked again. */
  until: number;
}

/** What {@link Copies} works with: the options of the member's own cache, and these. */
interface CopiesOptions<Value> {
  readonly clock: Clock;
  readonly hotTtlMs: number | undefined;
  readonly ownerTimeoutMs: number;
  readonly ask: (key: string, context: LoadContext) => Promise<Answer<Value>>;
}

/** Room for what came from others, beside that for what this member loaded. */
const HOT_SHARE = 1 / 8;

/** A member's copies of the values that others own. Unless `hotTtlMs` is set, `ttlMs` limits their use. */
export class Copies<Value> {
  readonly cache: Cache<string, Copy<Value>>;
  readonly #clock: Clock;

  constructor(own: CacheOptions<string, Value>, { clock, hotTtlMs, ownerTimeoutMs, ask }: CopiesOptions<Value>) {
    const { maxEntries, maxBytes, sizeOf, loadTimeoutMs = 30_000, staleWhileRevalidateMs: graceMs = 0, ...rest } = own;
    const ttlMs = hotTtlMs === undefined ? (own.ttlMs ?? Infinity) : Infinity;
    const fixedMs = typeof ttlMs === 'number' ? ttlMs : Infinity;
    const freshMs = Math.min(fixedMs, checkNumber('hotTtlMs', hotTtlMs ?? 1000, { min: 0, integer: false }));
    this.#clock = clock;
    this.cache = new Cache<string, Copy<Value>>({
      ...rest,
      ...(maxEntries === undefined ? {} : { maxEntries: Math.ceil(maxEntries * HOT_SHARE) }),
      ...(maxBytes === undefined ? {} : { maxBytes: Math.ceil(maxBytes * HOT_SHARE) }),
      ...(sizeOf === undefined ? {} : { sizeOf: ({ value }, key) => sizeOf(value, key) }),
      ttlMs: (copy, key) => {
        if (typeof ttlMs === 'number') return freshMs;
        const leftMs = copy.leftMs ?? checkNumber('ttlMs(value)', ttlMs(copy.value, key), TIME_LEFT) + graceMs;
        copy.until = clock.now() + leftMs;
        return Math.min(freshMs, leftMs);
      },
      notFoundTtlMs: freshMs,
      // An owner that hangs keeps callers waiting once, not each time.
      staleWhileRevalidateMs: Math.min(ownerTimeoutMs, fixedMs + graceMs - freshMs),
      staleIfErrorMs: 0,
      loadTimeoutMs: ownerTimeoutMs + 2 * loadTimeoutMs, // the owner may fail at the end of its load
      load: async (key, context) => {
        const { value, leftMs } = await ask(key, context);
        return value === undefined ? undefined : { value, leftMs, until: Infinity };
      },
    });
  }

  async fetch(key: string, options?: FetchOptions): Promise<Value | undefined> {
    const entry = this.cache.entryOf(key);
    const until = (entry?.value as Copy<Value> | undefined)?.until ?? Infinity;
    // Unlike a delete, this lets the caller join a request that is under way.
    if (until < Infinity && until <= this.#clock.now()) entry!.freshUntil = -Infinity;
    return (await this.cache.fetch(key, options))?.value;
  }
}
