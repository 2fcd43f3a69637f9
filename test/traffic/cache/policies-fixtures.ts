import { Cache, type Lru, type Entry, type EvictionPolicyClass } from 'quorate/cache';
import { seededRandom } from 'quorate/core';

/** Creates a cache that records its evictions. `request` fills a key on a miss, and returns whether it was a hit. */
export function setUp(Policy: EvictionPolicyClass, maxEntries: number, seed = 7) {
  const evicted: unknown[] = [];
  class RecordingPolicy extends (Policy as typeof Lru) {
    override evict(): Entry {
      const entry = super.evict();
      evicted.push(entry.key);
      return entry;
    }
  }
  const cache = new Cache<unknown, true>({
    maxEntries,
    policy: RecordingPolicy,
    random: seededRandom(seed),
  });
  const request = (key: unknown): boolean => {
    const isHit = cache.get(key) === true;
    if (!isHit) cache.set(key, true);
    return isHit;
  };
  return { cache, evicted, request };
}
