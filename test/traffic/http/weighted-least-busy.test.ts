import { describe, expect, it } from 'vitest';
import { type Lease } from 'quorate/balancer';
import { WeightedLeastBusy } from '../../../src/traffic/http/weighted-least-busy.js';

/** Returns how many of 100 requests go to server a. Requests to other servers never end. */
function picksOfA(balancer: WeightedLeastBusy, failed: boolean): number {
  const pick = (): Lease => {
    const lease = balancer.pick();
    if (lease.node === 'a') lease.done({ failed });
    return lease;
  };
  return Array.from({ length: 100 }, pick).filter(({ node }) => node === 'a').length;
}

describe('WeightedLeastBusy', () => {
  it('gives an idle canary only its share while a much heavier server is busy', () => {
    expect(picksOfA(new WeightedLeastBusy({ a: 5, b: 95 }), false)).toBe(5);
  });

  it.each([2, 3])('gives the turns of a hung server of weight %i to a server of weight 2', (b) => {
    expect(picksOfA(new WeightedLeastBusy({ a: 2, b }), false)).toBeGreaterThan(90);
  });

  it.each<Record<string, number>>([
    { a: 40, b: 60 },
    { a: 50, b: 50 },
    { a: 10, b: 10, c: 80 },
  ])('gives a server that fails at once only its share of the weights %j', (weights) => {
    expect(Math.abs(picksOfA(new WeightedLeastBusy(weights), true) - weights['a']!)).toBeLessThanOrEqual(1);
  });

  it('lets a failing server take over turns again after a success', () => {
    const balancer = new WeightedLeastBusy({ a: 1, b: 1 });
    picksOfA(balancer, true);
    expect(picksOfA(balancer, false)).toBeGreaterThan(95);
  });

  it('skips a failing server that is busier than its peer', () => {
    const balancer = new WeightedLeastBusy({ b: 1, a: 1 });
    balancer.pick().done({ failed: true });
    expect(picksOfA(balancer, false)).toBe(99);
  });
});
