import { describe, expect, it } from 'vitest';
import { Lru, Sieve, WTinyLfu, type EvictionPolicyClass } from 'quorate/cache';
import { seededRandom } from 'quorate/core';
import { FrequencySketch } from '../../../src/traffic/cache/w-tiny-lfu.ts';
import { seedsFor } from '../../support/budget.ts';
import { NaiveLru, NaiveSieve, NaiveWTinyLfu, type NaiveCache } from './naive-policies.ts';
import { setUp } from './policies-fixtures.ts';

it('SIEVE evicts the expected keys on a short trace', () => {
  const { evicted, request } = setUp(Sieve, 3);
  expect([...'ABCABDEAFB'].filter(request)).toHaveLength(2);
  expect(evicted.join('')).toBe('CABDE');
});

describe('eviction policies', () => {
  it.each<[string, EvictionPolicyClass, (size: number, random: () => number) => NaiveCache]>([
    ['LRU', Lru, (size) => new NaiveLru(size)],
    ['SIEVE', Sieve, (size) => new NaiveSieve(size)],
    ['W-TinyLFU', WTinyLfu, (size, random) => new NaiveWTinyLfu(size, random)],
  ])('%s evicts the same keys as its reference model', (_name, Policy, makeTwin) => {
    for (const seed of seedsFor(3, 1000)) {
      const random = seededRandom(seed, 1);
      const size = 1 + Math.floor(random() * (seed % 10 === 1 ? 400 : 30));
      const { cache, evicted, request } = setUp(Policy, size, seed);
      const twin = makeTwin(size, seededRandom(seed));
      const expected: number[] = [];
      for (let step = 0; step < 1500; step++) {
        const key = Math.floor(random() ** 2 * size * 3);
        if (random() < 0.05) {
          cache.delete(key);
          twin.delete(key);
          continue;
        }
        const gone = twin.request(key);
        if (gone !== undefined) expected.push(gone);
        request(key);
      }
      expect(evicted, `seed ${seed}`).toEqual(expected);
    }
  });
});

it('W-TinyLFU supports keys of every type', () => {
  const keys = ['a', 1.5, 2 ** 40, -1, 10n, true, null, undefined, Symbol('s'), {}];
  const { request } = setUp(WTinyLfu, 2000);
  expect(keys.map(request)).toEqual(keys.map(() => false));
  expect(keys.map(request)).toEqual(keys.map(() => true));
});

it('a minimum-size FrequencySketch halves its counts after 1280 additions, then every 640', () => {
  const sketch = new FrequencySketch();
  for (let i = 0; i < 15; i++) sketch.add(0);
  const changes: number[][] = [];
  for (let uses = 16; uses <= 2000; uses++) {
    const before = sketch.get(0);
    sketch.add(Math.imul(uses, 0x85eb_ca6b) | 1); // never collides with the first counter of key 0
    if (sketch.get(0) !== before) changes.push([uses, sketch.get(0)]);
  }
  expect(changes).toEqual([
    [1280, 7],
    [1920, 3],
  ]);
});
