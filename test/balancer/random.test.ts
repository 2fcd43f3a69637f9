import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { Random, WeightedRandom, type Nodes } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { tally, thousand, thousandTotal } from './active-nodes.ts';
import { balancerSuite } from './balancer-suite.ts';

/** The sample size for the distribution tests. */
const PICKS = budget(100_000, 1_000_000);

/** A six-sigma tolerance, exceeded by chance about once in a billion. */
const lag = (picks: number, share: number): number => 6 * Math.sqrt(picks * share * (1 - share)) + 4;

balancerSuite('Random', {
  make: (nodes, random) => new Random(nodes, { random }),
  context: () => undefined,
  weighted: true,
  lag,
});

balancerSuite('WeightedRandom', {
  make: (nodes, random) => new WeightedRandom(nodes, { random }),
  context: () => undefined,
  weighted: true,
  lag,
});

/** The sum of (observed - expected)^2 / expected. Its mean is the number of nodes minus one. */
function chiSquare(counts: ReadonlyMap<string, number>, weights: Iterable<readonly [string, number]>): number {
  const list = [...weights];
  const total = list.reduce((sum, [, weight]) => sum + weight, 0);
  const picks = [...counts.values()].reduce((a, b) => a + b, 0);
  return list.reduce((sum, [node, weight]) => {
    const expected = (picks * weight) / total;
    return sum + ((counts.get(node) ?? 0) - expected) ** 2 / expected;
  }, 0);
}

/** Asserts that a chi-square value is within five sigma of its mean. */
function expectGoodFit(chi: number, nodes: number): void {
  const sigma = Math.sqrt(2 * (nodes - 1));
  expect(Math.abs(chi - (nodes - 1))).toBeLessThan(5 * sigma);
}

/** A fake random source that steps evenly through [0, 1). */
function sweep(steps: number): () => number {
  let step = 0;
  return () => (step++ + 0.5) / steps;
}

describe.each([
  ['Random', (nodes: Nodes, random?: () => number) => new Random(nodes, random && { random })],
  ['WeightedRandom', (nodes: Nodes, random?: () => number) => new WeightedRandom(nodes, random && { random })],
])('%s', (_, make) => {
  it.each(budget([1], [1, 2, 3]))('picks equal nodes uniformly, by a chi-square test (seed %d)', (seed) => {
    const nodes = Array.from({ length: 100 }, (_, i) => `n${i}`);
    expectGoodFit(
      chiSquare(
        tally(make(nodes, seededRandom(seed)), PICKS),
        nodes.map((node) => [node, 1]),
      ),
      100,
    );
  });

  it('reuses lease objects, and works without a `random` option', () => {
    const balancer = make(['a']);
    expect(balancer.pick()).toBe(balancer.pick());
    expect(new Set(Array.from({ length: 200 }, () => make(['a', 'b']).pick().node))).toEqual(new Set(['a', 'b']));
  });

  it('uses one random number per pick, and handles both ends of the range', () => {
    const numbers = [0, 1 - 2 ** -53];
    const balancer = make(['a', 'b', 'c'], () => numbers.shift()!);
    expect([balancer.pick().node, balancer.pick().node]).toEqual(['a', 'c']);
    expect(numbers).toEqual([]);
  });

  it('makes consecutive picks independent', () => {
    const balancer = make(['a', 'b', 'c'], seededRandom(4));
    const pairs = tally({ pick: () => ({ node: balancer.pick().node + balancer.pick().node }) }, 90_000);
    expectGoodFit(
      chiSquare(
        pairs,
        [...pairs.keys()].map((pair) => [pair, 1]),
      ),
      9,
    );
  });
});

describe('WeightedRandom', () => {
  it.each(budget([1], [1, 2, 3]))(
    'picks 1,000 nodes in proportion to weight, by a chi-square test (seed %d)',
    (seed) => {
      const balancer = new WeightedRandom(thousand, { random: seededRandom(seed) });
      expectGoodFit(chiSquare(tally(balancer, PICKS), thousand), 1000);
    },
  );

  it('gives each node its exact share over a sweep of the random range', async () => {
    const weights = fc.array(fc.double({ min: 0.01, max: 100, noNaN: true }), { minLength: 1, maxLength: 20 });
    await fc.assert(
      fc.property(weights, (list) => {
        const steps = 20_000;
        const balancer = new WeightedRandom(
          list.map((weight, i) => [`n${i}`, weight]),
          { random: sweep(steps) },
        );
        const counts = tally(balancer, steps);
        const total = list.reduce((a, b) => a + b);
        // A node owns parts of several alias table columns, and can gain or lose half a step at each boundary.
        list.forEach((weight, i) => {
          const deviation = Math.abs((counts.get(`n${i}`) ?? 0) - (steps * weight) / total);
          expect(deviation).toBeLessThanOrEqual(list.length + 1);
        });
      }),
      { numRuns: budget(20, 50) },
    );
  });

  it('gives 1,000 nodes with integer weights their shares over a sweep of the random range', () => {
    const balancer = new WeightedRandom(thousand, { random: sweep(40 * thousandTotal) });
    const counts = tally(balancer, 40 * thousandTotal);
    for (const [node, weight] of thousand) expect(Math.abs(counts.get(node)! - 40 * weight)).toBeLessThan(10);
  });

  it('handles weights of any magnitude', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.double({ min: Number.MIN_VALUE, noNaN: true, max: 1e150 }), { minLength: 1 }),
        fc.integer(),
        (weights, seed) => {
          const nodes = weights.map((weight, i) => [`n${i}`, weight] as const);
          const balancer = new WeightedRandom(nodes, { random: seededRandom(seed) });
          for (let i = 0; i < 20; i++) expect(balancer.nodes).toContain(balancer.pick().node);
        },
      ),
    );
    const balancer = new WeightedRandom([['a', 1e-300], ['b', 1e-300], 'c'], { random: seededRandom(6) });
    expect(tally(balancer, 1000)).toEqual(new Map([['c', 1000]]));
  });
});
