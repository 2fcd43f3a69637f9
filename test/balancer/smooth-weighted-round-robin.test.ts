import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SmoothWeightedRoundRobin } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { activeAtPicks, longEvents, sequence, type ActiveNode } from './active-nodes.ts';
import { balancerSuite, play } from './balancer-suite.ts';
import { rotationSuite } from './rotation-suite.ts';

balancerSuite('SmoothWeightedRoundRobin', {
  make: (nodes) => new SmoothWeightedRoundRobin(nodes),
  context: () => undefined,
  weighted: true,
  lag: () => 2,
});

rotationSuite('SmoothWeightedRoundRobin', {
  make: (nodes) => new SmoothWeightedRoundRobin(nodes),
  rounds: [
    [[5, 1, 1], 'aabacaa'],
    [[4, 3, 2], 'abcabacba'],
    [[1, 1, 1], 'abc'],
    [[1], 'a'],
    [[2, 0, 1], 'aca'],
    [[0.5, 0.25, 0.25], 'abca'],
  ],
  apart: 1.5,
});

describe('SmoothWeightedRoundRobin', () => {
  it('matches the textbook algorithm for integer weights', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 100 }), { minLength: 1, maxLength: 8 }), (weights) => {
        fc.pre(weights.some((weight) => weight > 0));
        const nodes = weights.map((weight, i) => ({ node: 'abcdefgh'[i]!, weight, current: 0 }));
        const total = weights.reduce((a, b) => a + b);
        const balancer = new SmoothWeightedRoundRobin(nodes.map(({ node, weight }) => [node, weight]));
        for (let i = 0; i < 2 * total; i++) {
          for (const node of nodes) node.current += node.weight;
          const highest = Math.max(...nodes.filter(({ weight }) => weight > 0).map(({ current }) => current));
          const best = nodes.find(({ weight, current }) => weight > 0 && current === highest)!;
          best.current -= total;
          expect(balancer.pick().node).toBe(best.node);
        }
      }),
      { numRuns: budget(6, 30) },
    );
  });

  it("keeps each node's pick count near its fair share as nodes are added, removed and reweighted", async () => {
    await fc.assert(
      fc.property(longEvents, (list) => {
        const picks = play(new SmoothWeightedRoundRobin(), list, () => undefined);
        const lags = new Lags();
        activeAtPicks(list).forEach((active, i) => lags.served(active, picks[i]!));
      }),
      { numRuns: budget(15, 100) },
    );
  });

  it('sends no burst to a new node, and does not starve a light node under churn', () => {
    const balancer = new SmoothWeightedRoundRobin(['a', 'b', 'c', 'd']);
    sequence(balancer, 1001);
    balancer.add('e');
    expect(sequence(balancer, 9)).toBe('bcdeabcde');

    const light = new SmoothWeightedRoundRobin(['z']);
    let served = 0;
    for (let i = 0; i < 10_100; i++) {
      light.remove(`heavy ${i - 1}`);
      light.add(`heavy ${i}`, 100);
      if (light.pick().node === 'z') served++;
    }
    // Its fair share is 100. On each change it loses some credit, in proportion to its weight.
    expect(served).toBeGreaterThan(85);
    expect(served).toBeLessThan(101);
  });

  it('continues its sequence when all weights are divided by 1,000', () => {
    const balancer = new SmoothWeightedRoundRobin([
      ['a', 5000],
      ['b', 1000],
      ['c', 1000],
    ]);
    expect(sequence(balancer, 3)).toBe('aab');
    for (const [node, weight] of [['a', 5] as const, ['b', 1] as const, ['c', 1] as const]) balancer.add(node, weight);
    expect(sequence(balancer, 11)).toBe('acaaaabacaa');
  });

  it('handles weights of any magnitude', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.double({ min: Number.MIN_VALUE, noNaN: true, max: 1e150 }), { minLength: 1 }),
        (weights) => {
          const balancer = new SmoothWeightedRoundRobin(weights.map((weight, i) => [`n${i}`, weight]));
          for (let i = 0; i < 20; i++) expect(balancer.nodes).toContain(balancer.pick().node);
        },
      ),
    );
  });
});

/**
 * Tracks how many picks each node is behind its share. A removed node's lag is spread by weight; a new node has no lag.
 */
class Lags {
  #lags = new Map<string, number>();

  served(active: readonly ActiveNode[], picked: string | null): void {
    if (active.length === 0) return;
    const total = active.reduce((sum, { weight }) => sum + weight, 0);
    const left = active.reduce((sum, { id }) => sum + (this.#lags.get(id) ?? 0), 0);
    this.#lags = new Map(
      active.map(({ id, weight }) => [id, (this.#lags.get(id) ?? 0) + ((1 - left) * weight) / total] as const),
    );
    const best = active.find(({ node }) => node === picked)!;
    const most = Math.max(...this.#lags.values());
    expect(this.#lags.get(best.id)).toBeGreaterThan(most - 1e-9);
    this.#lags.set(best.id, this.#lags.get(best.id)! - 1);
    // The lags sum to zero, so no node is further behind than the others are ahead, each by less than one pick.
    for (const lag of this.#lags.values()) expect(Math.abs(lag)).toBeLessThan(2);
  }
}
