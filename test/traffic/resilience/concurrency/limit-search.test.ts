import { describe, expect, it } from 'vitest';
import { LimitSearch } from '../../../../src/traffic/resilience/concurrency/limit-search.ts';

/** A search whose first round had a full limit of 100 and a latency of 10 ms. */
function startSearch(): LimitSearch {
  const search = new LimitSearch();
  search.next(100, 10, true);
  return search;
}

describe('LimitSearch', () => {
  it.each([
    [100, 11.9, true, 150],
    [100, 12, true, 100],
    [100, 10, false, 100],
    [149, 50, true, 149],
    [150, 12.2, true, 150],
    [150, 12.3, true, 90],
  ])(
    'given a limit of %d and a latency of %d ms (limit fully used: %s), returns the limit %d',
    (limit, rttMs, isFull, next) => {
      expect(startSearch().next(limit, rttMs, isFull)).toBe(next);
    },
  );

  it('raises the limit by 2 % after drops, and doubles the growth rate each round up to 50 %', () => {
    const search = startSearch();
    search.slowDown();
    const limits = Array.from({ length: 7 }, () => Math.round(search.next(100, 10, true)));
    expect(limits).toEqual([102, 104, 108, 116, 132, 150, 150]);
  });

  it('holds the limit for one round after undoing growth, and then grows slowly', () => {
    const search = startSearch();
    search.next(150, 15, true);
    expect([search.next(90, 10, true), search.ceiling]).toEqual([90, 90]);
    expect([search.next(90, 10, true), search.ceiling]).toEqual([91.8, Infinity]);
  });

  it.each([
    ['a reviewed limit', 150, true, 135],
    ['a lowered limit', 50, true, 45],
    ['the first limit, after a small step', 120, true, 90],
    ['no limit from before an idle round', 100, false, 300],
  ])('compares growth with %s', (_, limit, isFull, next) => {
    const search = startSearch();
    search.next(limit, 10, isFull);
    expect(search.next(300, 100, true)).toBe(next);
  });

  it.each([
    [150, 21, 225],
    [150, 23, 150],
    [140, 20, 140],
  ])(
    'resets the minimum latency only if a higher limit added no latency: a limit of %d at %d ms becomes %d',
    (limit, rttMs, next) => {
      const search = new LimitSearch();
      search.next(100, 10, false);
      search.next(100, 20, true);
      expect(search.next(limit, rttMs, true)).toBe(next);
    },
  );
});
