import { describe, expect, it } from 'vitest';
import { Cache, Lru, type CacheOptions } from 'quorate/cache';
import { seededRandom } from 'quorate/core';
import { seedsFor } from '../../support/budget.ts';
import { zipfTrace } from './traces.ts';

/** `fill` is a `get` that is followed by a `set` if it misses. */
type Step = readonly [action: 'get' | 'has' | 'fill' | 'fetch' | 'set' | 'delete', key: number];

/** Returns the hit rate of the last phase, in percent. */
async function hitRate(options: CacheOptions<number, number>, phases: readonly (readonly Step[])[]): Promise<number> {
  const cache = new Cache<number, number>({ ...options, load: (key) => key });
  let [hits, reads] = [0, 0];
  for (const steps of phases) {
    hits = reads = 0;
    for (const [action, key] of steps) {
      if (action === 'set') cache.set(key, key);
      else if (action === 'delete') cache.delete(key);
      else {
        reads++;
        if (cache.entryOf(key) !== undefined) hits++;
        if (action === 'fetch') await cache.fetch(key);
        else if (action === 'has') cache.has(key);
        else if (cache.get(key) === undefined && action === 'fill') cache.set(key, key);
      }
    }
  }
  return (100 * hits) / reads;
}

const leadOverLru = async (maxEntries: number, ...phases: (readonly Step[])[]): Promise<number> =>
  (await hitRate({ maxEntries }, phases)) - (await hitRate({ maxEntries, policy: Lru }, phases));

const popular = (action: Step[0]): Step[] => zipfTrace(10_000, 2000).map((key) => [action, -1 - key]);

/** Every `period` steps, `write` adds a key. The other steps are for one of the `width` newest keys. */
function recent(write: Step[0], period: number, read: Step[0], width: number, length = 6000): Step[] {
  const random = seededRandom(1);
  return Array.from({ length }, (_, i) => {
    const newest = Math.floor(i / period);
    return i % period === 0 ? [write, newest] : [read, newest - Math.floor(random() * Math.min(width, newest + 1))];
  });
}

describe('the default policy', () => {
  it.each(['get', 'has'] as const)("has all of LRU's hits if `%s` reads keys that are set once", async (read) => {
    expect(await leadOverLru(100, popular('fill'), recent('set', 20, read, 60))).toBeGreaterThanOrEqual(0);
  });

  it.each(['get', 'has'] as const)('stays within five points of LRU if `%s` reads keys loaded once', async (read) => {
    expect(await leadOverLru(100, popular('fill'), recent('fetch', 10, read, 60, 20_000))).toBeGreaterThan(-5);
  });

  it("has all of LRU's hits if writes far outnumber reads, even after a long lead", async () => {
    const steps = Array.from({ length: 3000 }, (_, i): Step => (i % 50 === 49 ? ['fill', i - 80] : ['set', i]));
    expect(await leadOverLru(100, popular('fill'), steps)).toBeGreaterThanOrEqual(0);
  });

  it('has clearly more hits than LRU if `fetch` loads popular keys', async () => {
    expect(await leadOverLru(50, popular('fetch'))).toBeGreaterThan(5);
  });

  it('has clearly more hits than LRU if each `set` comes several requests after its miss', async () => {
    const lateHits = (options: CacheOptions<number, number>): number => {
      const cache = new Cache({ maxEntries: 50, ...options });
      const missed: number[] = [];
      for (const key of zipfTrace(10_000, 2000)) {
        if (cache.get(key) === undefined && missed.push(key) > 5) cache.set(missed.shift()!, 1);
      }
      return cache.status().hits / 100;
    };
    expect(lateHits({})).toBeGreaterThan(lateHits({ policy: Lru }) + 5);
  });

  it('stays within five points of LRU under random mixes of reads, writes and deletes', async () => {
    const actions = ['get', 'has', 'fill', 'fetch', 'set', 'delete'] as const;
    for (const seed of seedsFor(5, 500)) {
      const random = seededRandom(seed);
      const size = Math.ceil(200 ** random());
      const [period, width] = [30 ** random(), size * (0.3 + 2 * random())];
      const mix = ['fill' as const, ...Array.from({ length: 7 }, () => actions[Math.floor(6 * random())]!)];
      const steps = Array.from({ length: 10_000 }, (_, i): Step => [
        mix[Math.floor(8 * random())]!,
        Math.floor(i / period + random() * width),
      ]);
      expect(await leadOverLru(size, popular('fill'), steps), `seed ${seed}`).toBeGreaterThan(-5);
    }
  });
});
