import { describe, expect, it } from 'vitest';
import { Cache, Lru, Sieve, WTinyLfu, type EvictionPolicyClass } from 'quorate/cache';
import { seededRandom } from 'quorate/core';
import { NaiveFifo } from './naive-policies.ts';
import { loopTrace, oneTimersTrace, sessionsTrace, windowTrace, zipfTrace } from './traces.ts';

// Counts a policy's hits on a trace. These tests pin the figures in the guide.
function hits(policy: EvictionPolicyClass | undefined, maxEntries: number, trace: readonly number[]): number {
  const cache = new Cache<number, true>({ maxEntries, ...(policy && { policy }), random: seededRandom(7) });
  return trace.filter((key) => {
    const isHit = cache.get(key) === true;
    if (!isHit) cache.set(key, true);
    return isHit;
  }).length;
}

describe('the Zipf benchmark trace', () => {
  const trace = zipfTrace();

  it('begins with the pinned keys', () => {
    expect(trace.slice(0, 10)).toEqual([1, 963, 2, 107, 47, 0, 2, 332, 249, 0]);
  });

  it.each([
    [100, 68_509],
    [1000, 125_708],
  ])('yields the expected hit count with FIFO and %i entries', (size, expected) => {
    const fifo = new NaiveFifo(size);
    const isHit = (key: number): boolean => fifo.keys.includes(key) || void fifo.request(key) === true;
    expect(trace.filter(isHit)).toHaveLength(expected);
  });

  it.each([
    ['LRU', 100, Lru, 78_043],
    ['LRU', 1000, Lru, 134_545],
    ['SIEVE', 100, Sieve, 102_274],
    ['SIEVE', 1000, Sieve, 146_498],
    ['W-TinyLFU', 100, WTinyLfu, 102_704],
    ['W-TinyLFU', 1000, WTinyLfu, 148_516],
  ])('yields the expected hit count with %s and %i entries', (_name, size, Policy, expected) => {
    expect(hits(Policy, size, trace)).toBe(expected);
  });
});

it('SIEVE and W-TinyLFU beat LRU when half the requests are for one-off keys', () => {
  const trace = oneTimersTrace();
  const rates = [Lru, Sieve, WTinyLfu].map((Policy) => hits(Policy, 1000, trace) / trace.length);
  expect(rates.map((rate) => rate.toFixed(3))).toEqual(['0.272', '0.341', '0.355']);
});

it('only W-TinyLFU gets hits on a loop that is longer than the cache', () => {
  const rates = [Lru, Sieve, WTinyLfu].map((Policy) => hits(Policy, 100, loopTrace()) / 200_000);
  expect(rates.map((rate) => rate.toFixed(2))).toEqual(['0.00', '0.00', '0.98']);
});

it.each([
  ['popular keys, 1 %', 100, zipfTrace, '46.1 39.0 51.1 51.4'],
  ['popular keys, 10 %', 1000, zipfTrace, '72.1 67.3 73.2 74.3'],
  ['one-time keys', 1000, oneTimersTrace, '33.6 27.2 34.1 35.5'],
  ['sessions', 1000, sessionsTrace, '71.0 71.2 46.9 12.5'],
  ['a moving window', 1000, windowTrace, '89.1 89.2 62.1 35.0'],
])(
  "the default policy, LRU, SIEVE and W-TinyLFU have the guide's hit rates for %s",
  (_name, size, makeTrace, expected) => {
    const trace = makeTrace();
    const rates = [undefined, Lru, Sieve, WTinyLfu].map((Policy) => (100 * hits(Policy, size, trace)) / trace.length);
    expect(rates.map((rate) => rate.toFixed(1)).join(' ')).toBe(expected);
  },
);
