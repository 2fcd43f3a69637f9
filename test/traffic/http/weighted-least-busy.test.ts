import { describe, expect, it } from 'vitest';
import { type Lease } from 'quorate/balancer';
import { pickExcept } from '../../../src/balancer/layers/pick-except.ts';
import { WeightedLeastBusy } from '../../../src/traffic/http/weighted-least-busy.ts';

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

  it.each([2, 3])('shifts requests from a hung server of weight %i to a server of weight 2', (b) => {
    expect(picksOfA(new WeightedLeastBusy({ a: 2, b }), false)).toBeGreaterThan(90);
  });

  it.each<Record<string, number>>([
    { a: 40, b: 60 },
    { a: 50, b: 50 },
    { a: 10, b: 10, c: 80 },
  ])('gives a server that fails at once only its share of the weights %j', (weights) => {
    expect(Math.abs(picksOfA(new WeightedLeastBusy(weights), true) - weights['a']!)).toBeLessThanOrEqual(1);
  });

  it('lets a previously failing server exceed its weighted share again after a success', () => {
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

it.each([
  [10, 'b'],
  [11, 'a'],
])('with %i requests in flight on server b (weight 3) and one on server a (weight 2), picks %s', (inFlight, node) => {
  const balancer = new WeightedLeastBusy({ a: 2, b: 3 });
  for (const busy of `a${'b'.repeat(inFlight)}`) balancer.pickNode(busy);
  expect(balancer.pick().node).toBe(node);
});

it.each([1, 2])('a retry skips the idle server of weight %i that it has tried', (a) => {
  const balancer = new WeightedLeastBusy({ a, b: 1 });
  balancer.pickNode('b');
  expect(pickExcept(balancer, undefined, new Set(['a'])).node).toBe('b');
});

it.each<[string, (balancer: WeightedLeastBusy) => unknown]>([
  [
    'an aborted request',
    (balancer) => [balancer.pick(), balancer.pick()].forEach(({ done }) => done({ aborted: true })),
  ],
  ['a change of the server list', (balancer) => balancer.add('c')],
])('a failing server still gets only its weighted share of requests after %s', (_, act) => {
  const balancer = new WeightedLeastBusy({ a: 1, b: 1 });
  picksOfA(balancer, true);
  act(balancer);
  for (let i = 0; i < 50; i++) balancer.pickNode('c');
  const picks = Array.from({ length: 12 }, () => balancer.pick().node);
  expect(picks.filter((node) => node === 'a')).toHaveLength(12 / balancer.size);
});

it('a new server takes requests from a busy server even before it has completed a request', () => {
  const balancer = new WeightedLeastBusy(['a']);
  for (let i = 0; i < 4; i++) balancer.pick();
  balancer.add('b');
  expect(Array.from({ length: 4 }, () => balancer.pick().node)).toEqual([...'bbbb']);
});
