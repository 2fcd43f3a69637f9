import { Cache, type Lru, type Entry, type EvictionPolicyClass } from 'quorate/cache';
import { seededRandom } from 'quorate/core';

/** A cache that gets what it lacks, and what it gave up. */
export function setUp(Policy: EvictionPolicyClass, maxEntries: number, seed = 7) {
  const evicted: unknown[] = [];
  class Recorded extends (Policy as typeof Lru) {
    override evict(): Entry {
      const entry = super.evict();
      evicted.push(entry.key);
      return entry;
    }
  }
  const cache = new Cache<unknown, true>({
    maxEntries,
    policy: Recorded,
    random: seededRandom(seed),
  });
  const request = (key: unknown): boolean => {
    const isHit = cache.get(key) === true;
    if (!isHit) cache.set(key, true);
    return isHit;
  };
  return { cache, evicted, request };
}
