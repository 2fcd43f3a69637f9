import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { PowerOfTwoChoices, type Balancer, type Lease } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { balancerSuite } from './balancer-suite.ts';
import { noise } from './two-choices.ts';

balancerSuite('PowerOfTwoChoices', {
  make: (nodes, random) => new PowerOfTwoChoices(nodes, { random }),
  context: () => undefined,
  weighted: true,
  lag: noise,
});

describe('PowerOfTwoChoices with unequal weights', () => {
  it.each([3, 30])('distributes requests by weight with %d requests in flight', (inFlight) => {
    const random = seededRandom(1);
    const balancer = new PowerOfTwoChoices(Object.entries({ a: 10, b: 9, c: 1 }), { random });
    const counts = new Map<string, number>();
    const held: Lease[] = [];
    for (let i = 0; i < 10_000; i++) {
      const lease = balancer.pick();
      counts.set(lease.node, (counts.get(lease.node) ?? 0) + 1);
      if (held.push(lease) > inFlight) held.splice(Math.floor(random() * held.length), 1)[0]!.done();
    }
    expect(Math.abs(counts.get('a')! - 5000)).toBeLessThan(1000);
    expect(Math.abs(counts.get('c')! - 500)).toBeLessThan(150);
  });
});

describe('PowerOfTwoChoices', () => {
  /** Creates a balancer whose `random` returns the given values. */
  const scripted = (nodes: ConstructorParameters<typeof PowerOfTwoChoices>[0], ...draws: number[]): Balancer =>
    new PowerOfTwoChoices(nodes, { random: () => draws.shift()! });

  it('picks the first candidate on a tie', () => {
    expect(scripted(['a', 'b', 'c', 'd'], 0.6).pick().node).toBe('c');
    expect(scripted(['a', 'b', 'c', 'd'], 0.3).pick().node).toBe('b');
  });

  it.each([
    [0, 'b'], // index 0 among the nodes other than a is b
    [0.249, 'd'],
    [0.25, 'a'],
    [0.35, 'c'],
    [0.999, 'c'],
  ])('derives two distinct candidates from the single random value %d', (draw, other) => {
    const balancer = scripted(['a', 'b', 'c', 'd'], draw, draw);
    expect(balancer.pick().node).not.toBe(other);
    expect(balancer.pick().node).toBe(other);
  });

  it.each([5, 1000])('samples all pairs of %d nodes uniformly', (length) => {
    const random = seededRandom(1);
    const counts = new Map<number, number>();
    const names = Array.from({ length }, (_, i) => `${i}`);
    const draws: number[] = [];
    const balancer = new PowerOfTwoChoices(names, { random: () => draws.pop()! });
    for (let i = 0; i < 40_000; i++) {
      const draw = random();
      // When the same value is repeated, the first candidate is busier, so the second is picked.
      draws.push(draw, draw);
      const [first, second] = [balancer.pick(), balancer.pick()];
      // With many nodes, bucket pairs by the distance between the two candidates.
      const behind = (Number(second.node) - Number(first.node) + length) % length;
      const kind = length > 5 ? Math.floor((behind * 20) / length) : behind * 5 + Number(first.node);
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      first.done();
      second.done();
    }
    expect(counts.size).toBe(20);
    for (const count of counts.values()) expect(Math.abs(count - 2000)).toBeLessThan(noise(40_000, 1 / 20));
  });

  it('always picks the only node', () => {
    const balancer = new PowerOfTwoChoices(['a'], { random: seededRandom(1) });
    expect(Array.from({ length: 3 }, () => balancer.pick().node)).toEqual(['a', 'a', 'a']);
  });

  it('passes over the drawn server only once it has clearly more than its share of the open requests', () => {
    const balancer = new PowerOfTwoChoices([['a', 3], 'b'], { random: () => 0 });
    expect(Array.from({ length: 11 }, () => balancer.pick().node).join('')).toBe('aaaaaabaaab');
  });

  it('distributes long-running requests by weight', () => {
    const balancer = new PowerOfTwoChoices(
      [
        ['a', 5],
        ['b', 3],
        ['c', 2],
      ],
      { random: seededRandom(3) },
    );
    const picks = Array.from({ length: 1000 }, () => balancer.pick().node);
    const shares = ['a', 'b', 'c'].map((node) => picks.filter((pick) => pick === node).length);
    for (const [i, share] of [500, 300, 200].entries()) expect(Math.abs(shares[i]! - share)).toBeLessThanOrEqual(5);
  });

  it('keeps in-flight counts when a node is disabled, reweighted, or removed and re-added', () => {
    const balancer = new PowerOfTwoChoices(['a', 'b'], { random: seededRandom(4) });
    for (let i = 0; i < 10; i++) balancer.pick();
    balancer.setAvailable('a', false);
    balancer.setAvailable('a', true);
    balancer.add('b', 2);
    // In flight: a 5, b 10.
    expect(Array.from({ length: 5 }, () => balancer.pick().node)).toEqual(['b', 'b', 'b', 'b', 'b']);
    balancer.remove('b');
    balancer.add('b', 2);
    expect(Array.from({ length: 10 }, () => balancer.pick().node)).toContain('a');
  });

  it.each(budget([1], [1, 2, 3]))(
    'puts at most 4 requests on any node when 10,000 requests go to 10,000 nodes (seed %d)',
    (seed) => {
      const names = Array.from({ length: 10_000 }, (_, i) => `${i}`);
      const random = seededRandom(seed);
      const fullest = (pick: () => string): number => {
        const inFlight = new Map<string, number>();
        for (let i = 0; i < names.length; i++) {
          const node = pick();
          inFlight.set(node, (inFlight.get(node) ?? 0) + 1);
        }
        return Math.max(...inFlight.values());
      };
      const balancer = new PowerOfTwoChoices(names, { random });
      expect(fullest(() => balancer.pick().node)).toBeLessThanOrEqual(4);
      expect(fullest(() => names[Math.floor(random() * names.length)]!)).toBeGreaterThan(5);
    },
  );
});
