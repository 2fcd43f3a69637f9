import { evictOldest } from '../../../base/collections/evict.js';
import type { Entry } from '../entry.js';
import { listEntries, type ZnodeReader } from './listing.js';
import type { Stat } from './load.js';
import { revisionOf } from './nodes.js';

/**
 * How many queue tickets have their predecessors cached. Beyond that, the least recently used must re-read its whole
 * queue.
 */
const MAX_CACHED = 256;

/**
 * Finds the entry before a ticket in a queue. ZooKeeper lists names without revisions, so the first search reads each
 * entry. No entry can get an earlier revision afterwards, so later searches read only the remaining earlier entries.
 */
export class Predecessors {
  readonly #earlierKeys = new Map<bigint, { readonly prefix: string; readonly keys: ReadonlySet<string> }>();

  /** @param now - the stat of a znode that was just written, which carries the current revision */
  async find(reader: ZnodeReader, prefix: string, revision: bigint, now: Stat): Promise<Entry | null> {
    const cached = this.#earlierKeys.get(revision);
    const candidateKeys = cached !== undefined && prefix.startsWith(cached.prefix) ? cached.keys : undefined;
    const { entries } = await listEntries({ ...reader, only: candidateKeys }, prefix, Infinity, now);
    const earlier = entries.filter((entry) => entry.revision < revision);
    this.#earlierKeys.delete(revision);
    if (earlier.length === 0) return null;
    if (revision <= revisionOf(now))
      this.#earlierKeys.set(revision, { prefix, keys: new Set(earlier.map(({ key }) => key)) });
    evictOldest(this.#earlierKeys, MAX_CACHED);
    return earlier.reduce((last, entry) => (entry.revision > last.revision ? entry : last));
  }

  /** Clears the cache, since the servers may have lost data and may reuse revisions. */
  clear(): void {
    this.#earlierKeys.clear();
  }
}
