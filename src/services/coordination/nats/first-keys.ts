/** Makes listings with a `limit` cheap on NATS, by caching the first keys of large prefixes. */
import { evictOldest } from '../../../base/collections/evict.js';
import type { Bucket, BucketState } from './bucket.js';
import { decodeKey, filterOf } from './keys.js';

/** The first keys under a prefix. Some of them may have been deleted. */
export interface FirstKeys {
  /** Sorted by key. */
  readonly keys: readonly string[];
  /** Whether these are all the keys under the prefix. */
  readonly isAll: boolean;
  /** The list reflects all writes up to this sequence. */
  readonly last: number;
}

/**
 * At most `MAX_KEYS` keys are cached for each of `MAX_PREFIXES` prefixes. A complete listing of up to `MAX_KEYS` keys
 * is not cached.
 */
const [MAX_KEYS, MAX_PREFIXES] = [1000, 64];

/** How many new messages are read one by one before falling back to a full listing. */
const MAX_UPDATES = 100;

/**
 * Finds the first keys under a prefix. The server can only list all keys, unordered. So the start of a long list is
 * cached, and updated from newer messages.
 */
export class FirstKeysCache {
  readonly #bucket: Bucket;
  readonly #readState: (signal: AbortSignal, filter: string | null) => Promise<BucketState>;
  readonly #cache = new Map<string, FirstKeys>();

  /** @param state - works like {@link Bucket.state} */
  constructor(bucket: Bucket, state: (signal: AbortSignal, filter: string | null) => Promise<BucketState>) {
    this.#bucket = bucket;
    this.#readState = state;
  }

  /** All keys under a prefix. */
  async all(signal: AbortSignal, prefix: string): Promise<FirstKeys> {
    const { keys, last: lastSequence } = await this.#readState(signal, filterOf(prefix));
    const matching = keys.map(decodeKey).filter((key) => key.startsWith(prefix));
    return { keys: matching.sort(), isAll: true, last: lastSequence };
  }

  /**
   * Returns the first keys under a prefix, or all of them.
   *
   * @param needsAll - bypasses the cache, if it had too few keys
   */
  async first(signal: AbortSignal, prefix: string, needsAll: boolean): Promise<FirstKeys> {
    // Read the last sequence before listing. The sequence that a paged listing reports may include writes that its
    // earlier pages missed.
    const { last: lastSequence } = await this.#readState(signal, null);
    const listAll = async (): Promise<FirstKeys> => ({ ...(await this.all(signal, prefix)), last: lastSequence });
    const cached = this.#cache.get(prefix);
    if (cached === undefined || needsAll) return listAll();
    const keys = new Set(cached.keys);
    for (let lastSeenSequence = cached.last, updates = 0; lastSeenSequence < lastSequence; updates++) {
      if (updates === MAX_UPDATES) return listAll();
      const message = await this.#bucket.next(signal, filterOf(prefix), lastSeenSequence + 1);
      if (message === null) break;
      const key = decodeKey(message.key);
      if (key.startsWith(prefix) && key < cached.keys.at(-1)!) keys.add(key);
      lastSeenSequence = message.sequence;
    }
    return { keys: [...keys].sort(), isAll: false, last: lastSequence };
  }

  /**
   * Caches the start of a long listing.
   *
   * @param deletedKeys - keys found deleted after the listing; if one is written again, it shows up as a new message
   */
  remember(prefix: string, { keys, isAll, last: lastSequence }: FirstKeys, deletedKeys: ReadonlySet<string>): void {
    this.#cache.delete(prefix);
    const remaining = keys.filter((key) => !deletedKeys.has(key));
    // Do not cache a short, complete listing, which is cheap to repeat, or a partial listing that has no keys left.
    if (remaining.length <= (isAll ? MAX_KEYS : 0)) return;
    evictOldest(this.#cache, MAX_PREFIXES - 1);
    this.#cache.set(prefix, { keys: remaining.slice(0, MAX_KEYS), isAll: false, last: lastSequence });
  }

  /** Clears the cache after the bucket has lost data. */
  clear(): void {
    this.#cache.clear();
  }
}
