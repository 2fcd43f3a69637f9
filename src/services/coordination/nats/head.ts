import { evictOldest } from '../../../base/collections/evict.js';
import type { Bucket, BucketState } from './bucket.js';
import { decodeKey, filterOf } from './keys.js';

/** The first keys under a prefix. Some of them may have been deleted. */
export interface Head {
  /** Sorted by key. */
  readonly keys: readonly string[];
  /** Whether these are all the keys under the prefix. */
  readonly isAll: boolean;
  /** The list reflects all writes up to this sequence. */
  readonly last: number;
}

/** The cache limits: keys per prefix, and prefixes. Shorter listings are not cached. */
const [MOST_KEYS, MOST_PREFIXES] = [1000, 64];

/** How many new messages are read one by one before falling back to a full listing. */
const MOST_NEWS = 100;

/**
 * Finds the first keys under a prefix. The server can only list all keys, unordered. So the start of a long list is
 * cached, and updated from newer messages.
 */
export class Heads {
  readonly #bucket: Bucket;
  readonly #state: (signal: AbortSignal, filter: string | null) => Promise<BucketState>;
  readonly #known = new Map<string, Head>();

  /** @param state - works like {@link Bucket.state} */
  constructor(bucket: Bucket, state: (signal: AbortSignal, filter: string | null) => Promise<BucketState>) {
    this.#bucket = bucket;
    this.#state = state;
  }

  /** All keys under a prefix. */
  async all(signal: AbortSignal, prefix: string): Promise<Head> {
    const { keys, last } = await this.#state(signal, filterOf(prefix));
    const wanted = keys.map(decodeKey).filter((key) => key.startsWith(prefix));
    return { keys: wanted.sort(), isAll: true, last };
  }

  /**
   * Returns the first keys under a prefix, or all of them.
   *
   * @param needsAll - bypasses the cache, if it had too few keys
   */
  async first(signal: AbortSignal, prefix: string, needsAll: boolean): Promise<Head> {
    const { last } = await this.#state(signal, null); // read this first: a listing's early pages may miss writes that its last page reflects
    const all = async (): Promise<Head> => ({ ...(await this.all(signal, prefix)), last });
    const known = this.#known.get(prefix);
    if (known === undefined || needsAll) return all();
    const keys = new Set(known.keys);
    for (let seen = known.last, news = 0; seen < last; news++) {
      if (news === MOST_NEWS) return all();
      const message = await this.#bucket.next(signal, filterOf(prefix), seen + 1);
      if (message === null) break;
      const key = decodeKey(message.key);
      if (key.startsWith(prefix) && key < known.keys.at(-1)!) keys.add(key);
      seen = message.sequence;
    }
    return { keys: [...keys].sort(), isAll: false, last };
  }

  /**
   * Caches the start of a long listing.
   *
   * @param gone - keys found deleted after the listing; if one is written again, it shows up as a new message
   */
  remember(prefix: string, { keys, isAll, last }: Head, gone: ReadonlySet<string>): void {
    this.#known.delete(prefix);
    const left = keys.filter((key) => !gone.has(key));
    if (left.length <= (isAll ? MOST_KEYS : 0)) return;
    evictOldest(this.#known, MOST_PREFIXES - 1);
    this.#known.set(prefix, { keys: left.slice(0, MOST_KEYS), isAll: false, last });
  }

  /** Clears the cache after the bucket has lost data. */
  forget(): void {
    this.#known.clear();
  }
}
