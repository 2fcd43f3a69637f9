import { describe, expect, it } from 'vitest';
import { Cache, Lru, Sieve, type CacheOptions } from 'quorate/cache';
import { seededRandom } from 'quorate/core';
import { Entry } from '../../../src/traffic/cache/entry.ts';
import { RecencyHeap } from '../../../src/traffic/cache/recency-heap.ts';
import { seedsFor } from '../../support/budget.ts';
import { latestTrace, loopTrace, sessionsTrace, twiceTrace, windowTrace, zipfTrace } from './traces.ts';

/** Returns the number of misses so far, after each request. A request takes one millisecond. */
function misses(options: CacheOptions<number, number>, trace: readonly number[]): number[] {
  let now = 0;
  const cache = new Cache({ ...options, clock: { now: () => now, wall: () => now, after: () => () => {} } });
  return trace.map((key) => {
    now++;
    if (cache.get(key) === undefined) cache.set(key, key);
    return cache.status().misses;
  });
}

const hitRate = (options: CacheOptions<number, number>, trace: readonly number[]): number =>
  100 * (1 - misses(options, trace).at(-1)! / trace.length);

/** Five phases of random kinds, whose working sets have a tenth to one and a half times the size of the cache. */
function changingTrace(random: () => number, size: number): number[] {
  const upTo = (max: number): number => 1 + Math.floor(random() * max);
  const length = 12 * size;
  const kinds = [
    (keys: number) => zipfTrace(length, 20 * keys),
    (keys: number) => latestTrace(length, 10 * keys, upTo(30)),
    (keys: number) => sessionsTrace(length, keys, 1 + upTo(20)),
    (keys: number) => windowTrace(length, keys, upTo(30)),
    (keys: number) => loopTrace(length, keys),
    (keys: number) => twiceTrace(length, keys >> 1),
  ];
  return [1, 2, 3, 4, 5].flatMap((phase) =>
    kinds[upTo(kinds.length) - 1]!(Math.ceil(size * (0.1 + 1.4 * random()))).map((key) => phase * 1e6 + key),
  );
}

describe('the default policy', () => {
  it.each(['entries', 'bytes'])("never has more than 1/32 above LRU's misses, with a limit on %s", (limit) => {
    for (const seed of seedsFor(10, 1000)) {
      const random = seededRandom(seed);
      const size = 1 + Math.floor(random() * 300);
      const trace = changingTrace(random, size);
      const sizeOf = (key: number): number => 1 + (key % 3) + 4 * (Math.floor(key / 1e6) % 2);
      const options = limit === 'entries' ? { maxEntries: size } : { maxBytes: 4 * size, sizeOf };
      const ofLru = misses({ ...options, policy: Lru }, trace);
      const firstExcess = misses(options, trace).findIndex((count, i) => count > (ofLru[i]! * 33) / 32);
      expect(firstExcess, `seed ${seed}`).toBe(-1);
    }
  });

  it("stays within five points of LRU's hit rate when values expire", () => {
    for (const seed of seedsFor(10, 1000)) {
      const random = seededRandom(seed);
      const options = { maxEntries: 100, ttlMs: 50 * 30 ** random() };
      const trace = changingTrace(random, 100);
      expect(hitRate(options, trace), `seed ${seed}`).toBeGreaterThan(hitRate({ ...options, policy: Lru }, trace) - 5);
    }
  });

  it('has clearly more hits than LRU when keys stay popular', () => {
    const trace = zipfTrace(30_000);
    expect(hitRate({ maxEntries: 100 }, trace)).toBeGreaterThan(hitRate({ maxEntries: 100, policy: Lru }, trace) + 6);
  });

  it('has clearly more hits than LRU when keys stay popular, with a limit on bytes alone', () => {
    const [trace, options] = [zipfTrace(30_000), { maxBytes: 200, sizeOf: () => 2 }];
    expect(hitRate(options, trace)).toBeGreaterThan(hitRate({ ...options, policy: Lru }, trace) + 6);
  });

  it('loses little against LRU when the workload changes after a long lead', () => {
    const lead = zipfTrace(30_000);
    const trace = [...lead, ...twiceTrace(6000, 40).map((key) => 1e6 + key)];
    const missesAfterLead = (options: CacheOptions<number, number>): number => {
      const counts = misses({ maxEntries: 100, ...options }, trace);
      return counts.at(-1)! - counts[lead.length]!;
    };
    expect(missesAfterLead({})).toBeLessThan((missesAfterLead({ policy: Lru }) * 33) / 32 + 50);
  });

  it("stays within 1/32 of LRU's misses after a value was replaced by a smaller one", () => {
    for (const seed of seedsFor(5, 100)) {
      const trace = changingTrace(seededRandom(seed), 100);
      const missesOf = (options: CacheOptions<number, number>): number => {
        const cache = new Cache({ ...options, maxBytes: 100, sizeOf: (size) => size });
        for (const size of [80, 1]) cache.set(-1, size);
        for (const key of trace) if (cache.get(key) === undefined) cache.set(key, 1);
        return cache.status().misses;
      };
      expect(missesOf({}), `seed ${seed}`).toBeLessThanOrEqual(((missesOf({ policy: Lru }) + 1) * 33) / 32);
    }
  });

  it('keeps its limits and values under random reads, writes and deletes', () => {
    for (const seed of seedsFor(3, 300)) {
      const random = seededRandom(seed);
      const cache = new Cache<number, number>({ maxEntries: 30, maxBytes: 200, sizeOf: (size) => size });
      for (let step = 0; step < 5000; step++) {
        const [key, action] = [Math.floor(200 ** random()), random()];
        if (action < 0.05) cache.delete(key);
        else if (action < 0.2 || cache.get(key) === undefined) cache.set(key, Math.ceil(60 * random() ** 8));
      }
      const bytes = [...cache.keys()].reduce((sum, key) => sum + cache.get(key)!, 0);
      expect([cache.status().bytes, bytes <= 200], `seed ${seed}`).toEqual([bytes, true]);
    }
  });
});

it('SIEVE returns to its old entries when it evicts each new entry before its second use', () => {
  const counts = misses({ maxEntries: 1000, policy: Sieve }, twiceTrace(40_000, 300));
  expect(counts.at(-1)! - counts.at(-10_001)!).toBeLessThan(8000);
});

it('RecencyHeap finds the least recently used entry after random additions, uses and removals', () => {
  const random = seededRandom(1);
  const heap = new RecencyHeap();
  const order: Entry[] = [];
  for (let now = 1; now < 3000; now++) {
    const action = order.length < 2 ? 0 : random();
    const entry = action < 0.3 ? new Entry() : order.splice(Math.floor(random() * order.length), 1)[0]!;
    entry.mark = now;
    if (action < 0.3) heap.add(entry);
    if (action < 0.8) order.push(entry);
    else heap.remove(entry);
    if (now % 7 === 0) expect(heap.oldest()).toBe(order[0]);
  }
});

it('RecencyHeap yields entries in order of use, whatever the order in which they were added', () => {
  const heap = new RecencyHeap();
  for (let i = 0; i < 100; i++) heap.add(Object.assign(new Entry(), { mark: (37 * i + 50) % 100 }));
  for (let mark = 0; mark < 100; mark++) {
    expect(heap.oldest().mark).toBe(mark);
    heap.remove(heap.oldest());
  }
});
