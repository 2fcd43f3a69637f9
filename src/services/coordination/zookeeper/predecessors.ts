import { evictOldest } from '../../../core/collections/evict.ts';
import type { Entry } from '../entry.ts';
import { listEntries, type ZnodeReader } from './listing.ts';
import type { Stat } from './load.ts';
import { revisionOf } from './nodes.ts';

/**
 * The maximum number of queue entries whose preceding keys are cached. After an eviction, the next search for that
 * entry reads the whole queue again.
 */
const MAX_CACHED = 256;

/**
 * Finds the preceding entry in a lock's queue, which is ordered by revision. ZooKeeper lists names without revisions,
 * so the first search must read every entry. It caches the keys that are ahead. New entries can only join behind, so
 * later searches read just the cached keys.
 */
export class Predecessors {
  readonly #earlierKeys = new Map<bigint, { readonly prefix: string; readonly keys: ReadonlySet<string> }>();

  /**
   * Returns the newest entry under a prefix that is older than `revision`, or `null` if there is none.
   *
   * @param syncStat - the stat of a znode that was just written, which carries the current revision
   */
  async find(reader: ZnodeReader, prefix: string, revision: bigint, syncStat: Stat): Promise<Entry | null> {
    const cached = this.#earlierKeys.get(revision);
    const candidateKeys = cached !== undefined && prefix.startsWith(cached.prefix) ? cached.keys : undefined;
    const { entries } = await listEntries({ ...reader, onlyKeys: candidateKeys }, prefix, Infinity, syncStat);
    const earlier = entries.filter((entry) => entry.revision < revision);
    this.#earlierKeys.delete(revision);
    if (earlier.length === 0) return null;
    if (revision <= revisionOf(syncStat))
      this.#earlierKeys.set(revision, { prefix, keys: new Set(earlier.map(({ key }) => key)) });
    evictOldest(this.#earlierKeys, MAX_CACHED);
    return earlier.reduce((last, entry) => (entry.revision > last.revision ? entry : last));
  }

  /** Clears the cache, since the servers may have lost data and may reuse revisions. */
  clear(): void {
    this.#earlierKeys.clear();
  }
}
