import { evictOldest } from '../../../base/collections/evict.js';
import type { Bucket, BucketState } from './bucket.js';
import { decodeKey, filterOf } from './keys.js';

/** The first keys under a prefix. Some of them may have been deleted. */
export interface Head {
  /** In order. */
  readonly keys: readonly string[];
  /** Whether there are no others. */
  readonly isAll: boolean;
  /** All that was written up to this sequence is in it. */
  readonly last: number;
}

/** How many keys of a prefix are remembered, if it has more, and of how many prefixes. */
const [MOST_KEYS, MOST_PREFIXES] = [1000, 64];

/** How many new messages are read one by one. After that all keys are asked for. */
const MOST_NEWS = 100;

/**
 * Finds the first keys under a prefix. The server can only name all, in no order. So the first ones of a long list are remembered, and
 * brought up to date with the messages since.
 */
export class Heads {
  readonly #bucket: Bucket;
  readonly #state: (signal: AbortSignal, filter: string | null) => Promise<BucketState>;
  readonly #known = new Map<string, Head>();

  /** @param state - as that of the bucket */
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

  /** Some first keys under a prefix, or all. @param needsAll - whether what is remembered was too little */
  async first(signal: AbortSignal, prefix: string, needsAll: boolean): Promise<Head> {
    const { last } = await this.#state(signal, null); // a long list comes in pages, and the first may miss what the last has seen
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

  /** @param gone - keys that had no entry after the head was read: if one is written again, that is news */
  remember(prefix: string, { keys, isAll, last }: Head, gone: ReadonlySet<string>): void {
    this.#known.delete(prefix);
    const left = keys.filter((key) => !gone.has(key));
    if (left.length <= (isAll ? MOST_KEYS : 0)) return;
    evictOldest(this.#known, MOST_PREFIXES - 1);
    this.#known.set(prefix, { keys: left.slice(0, MOST_KEYS), isAll: false, last });
  }

  /** For a bucket that has lost data. */
  forget(): void {
    this.#known.clear();
  }
}
