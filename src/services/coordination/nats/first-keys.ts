/** Makes listings cheap on NATS, by caching the first keys of prefixes that have many keys or many tombstones. */
import { evictOldest } from '../../../core/collections/evict.ts';
import type { Bucket, BucketState } from './bucket.ts';
import { decodeKey, filterOf } from './keys.ts';

/** The first keys under a prefix. Some of them may have been deleted. */
export interface FirstKeys {
  /** Sorted by key. */
  readonly keys: readonly string[];
  /** Whether these are all the keys under the prefix. */
  readonly isAll: boolean;
  /** The list reflects all writes up to this sequence. */
  readonly last: number;
  /** How many deleted keys were left out of a complete list. @defaultValue 0 */
  readonly skipped?: number;
  /** When the server's full listing was cached. */
  readonly cachedAt?: number;
}

/**
 * At most `MAX_KEYS` keys are cached for each of `MAX_PREFIXES` prefixes. A complete listing of up to `MAX_KEYS` keys
 * is cached only if it found at least `MIN_SKIPPED` deleted keys.
 */
const [MAX_KEYS, MAX_PREFIXES, MIN_SKIPPED] = [1000, 64, 32];

/**
 * How many new messages are read one by one before falling back to a full listing. A tenth of the skipped keys is
 * added, since that listing would read them all again.
 */
const MAX_UPDATES = 100;

/** How long a complete list is used. This limits how long the answer of an outdated leader can hide a key. */
const COMPLETE_LIST_MS = 10_000;

/**
 * Finds the first keys under a prefix. The server can only list all keys, unordered. So the start of a long list is
 * cached, and updated from newer messages.
 */
export class FirstKeysCache {
  readonly #bucket: Bucket;
  readonly #readState: (signal: AbortSignal, filter: string | null) => Promise<BucketState>;
  readonly #now: () => number;
  readonly #cache = new Map<string, FirstKeys>();

  /** @param state - works like {@link Bucket.state} */
  constructor(
    bucket: Bucket,
    state: (signal: AbortSignal, filter: string | null) => Promise<BucketState>,
    now = (): number => 0,
  ) {
    this.#now = now;
    this.#bucket = bucket;
    this.#readState = state;
  }

  /** All keys under a prefix. */
  all(signal: AbortSignal, prefix: string): Promise<FirstKeys> {
    return this.#cache.get(prefix)?.isAll ? this.first(signal, prefix, true) : this.#list(signal, prefix);
  }

  async #list(signal: AbortSignal, prefix: string): Promise<FirstKeys> {
    const { keys, last: lastSequence } = await this.#readState(signal, filterOf(prefix));
    const matching = keys.map(decodeKey).filter((key) => key.startsWith(prefix));
    return { keys: matching.sort(), isAll: true, last: lastSequence };
  }

  /**
   * Returns the first keys under a prefix, or all of them.
   *
   * @param needsAll - bypasses the cache, unless it has all keys
   */
  async first(signal: AbortSignal, prefix: string, needsAll: boolean): Promise<FirstKeys> {
    // Read the last sequence before listing. The sequence that a paged listing reports may include writes that its
    // earlier pages missed.
    const { last: lastSequence } = await this.#readState(signal, null);
    const listAll = async (): Promise<FirstKeys> => ({ ...(await this.#list(signal, prefix)), last: lastSequence });
    const cached = this.#cache.get(prefix);
    if (cached === undefined || (needsAll && !cached.isAll) || lastSequence < cached.last) return listAll();
    const { isAll, cachedAt = 0 } = cached;
    if (isAll && this.#now() - cachedAt >= COMPLETE_LIST_MS) return listAll();
    const keys = new Set(cached.keys);
    // A complete list reads on past `lastSequence`, since a key that is written again meanwhile moves there.
    const end = isAll && cached.last < lastSequence ? Infinity : lastSequence;
    for (let lastSeenSequence = cached.last, updates = 0; lastSeenSequence < end; updates++) {
      if (updates >= MAX_UPDATES + (cached.skipped ?? 0) / 10) return listAll();
      const message = await this.#bucket.next(signal, filterOf(prefix), lastSeenSequence + 1);
      if (message === null) break;
      const key = decodeKey(message.key);
      if (key.startsWith(prefix) && (isAll || key < cached.keys.at(-1)!)) keys.add(key);
      lastSeenSequence = message.sequence;
    }
    return { ...cached, keys: [...keys].sort(), last: lastSequence };
  }

  /**
   * Caches the start of a long listing.
   *
   * @param deletedKeys - keys found deleted after the listing; if one is written again, it shows up as a new message
   */
  remember(prefix: string, listed: FirstKeys, deletedKeys: ReadonlySet<string>): void {
    const { keys, isAll, last, cachedAt = this.#now() } = listed;
    this.#cache.delete(prefix);
    const remaining = keys.filter((key) => !deletedKeys.has(key));
    const skipped = (listed.skipped ?? 0) + deletedKeys.size;
    // Do not cache a short, complete listing, which is cheap to repeat, or a partial listing that has no keys left.
    if (isAll ? remaining.length <= MAX_KEYS && skipped < MIN_SKIPPED : remaining.length === 0) return;
    evictOldest(this.#cache, MAX_PREFIXES - 1);
    const isComplete = isAll && remaining.length <= MAX_KEYS;
    const start = { keys: remaining.slice(0, MAX_KEYS), isAll: isComplete, last };
    this.#cache.set(prefix, isComplete ? { ...start, skipped, cachedAt } : start);
  }

  /** Clears the cache after the bucket has lost data. */
  clear(): void {
    this.#cache.clear();
  }
}
