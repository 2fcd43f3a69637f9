import { describe, expect, it } from 'vitest';
import { Cache, Lru, Sieve, WTinyLfu, type EvictionPolicyClass } from 'quorate/cache';
import { seededRandom } from 'quorate/core';
import { NaiveFifo } from './naive-policies.js';
import { loopTrace, oneTimersTrace, zipfTrace } from './traces.js';

// The figures of the guide.
function hits(policy: EvictionPolicyClass, maxEntries: number, trace: readonly number[]): number {
  const cache = new Cache<number, true>({ maxEntries, policy, random: seededRandom(7) });
  return trace.filter((key) => {
    const isHit = cache.get(key) === true;
    if (!isHit) cache.set(key, true);
    return isHit;
  }).length;
}

describe('the trace by which policies are compared', () => {
  const trace = zipfTrace();

  it('begins with the pinned keys', () => {
    expect(trace.slice(0, 10)).toEqual([1, 963, 2, 107, 47, 0, 2, 332, 249, 0]);
  });

  it.each([
    [100, 68_509],
    [1000, 125_708],
  ])('has the pinned hits with FIFO and %i entries', (size, expected) => {
    const fifo = new NaiveFifo(size);
    const isHit = (key: number): boolean => fifo.keys.includes(key) || void fifo.request(key) === true;
    expect(trace.filter(isHit)).toHaveLength(expected);
  });

  it.each([
    ['LRU', 100, Lru, 78_043],
    ['LRU', 1000, Lru, 134_545],
    ['SIEVE', 100, Sieve, 101_679],
    ['SIEVE', 1000, Sieve, 146_065],
    ['W-TinyLFU', 100, WTinyLfu, 102_704],
    ['W-TinyLFU', 1000, WTinyLfu, 148_516],
  ])('has the pinned hits with %s and %i entries', (_name, size, Policy, expected) => {
    expect(hits(Policy, size, trace)).toBe(expected);
  });
});

it('keeps popular keys when every second one never comes again, SIEVE and W-TinyLFU more than LRU', () => {
  const trace = oneTimersTrace();
  const rates = [Lru, Sieve, WTinyLfu].map((Policy) => hits(Policy, 1000, trace) / trace.length);
  expect(rates.map((rate) => rate.toFixed(3))).toEqual(['0.272', '0.347', '0.355']);
});

it('has hits in a loop longer than the cache only with W-TinyLFU', () => {
  const rates = [Lru, Sieve, WTinyLfu].map((Policy) => hits(Policy, 100, loopTrace()) / 200_000);
  expect(rates.map((rate) => rate.toFixed(2))).toEqual(['0.00', '0.00', '0.98']);
});
