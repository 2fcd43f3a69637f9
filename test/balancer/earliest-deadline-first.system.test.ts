import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { EarliestDeadlineFirst } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { sequence, tally } from './active-nodes.ts';
import { startingAt, equalNodes } from './earliest-deadline-first-fixtures.ts';

describe('EarliestDeadlineFirst', () => {
  it.each([29, 99.9, 1e-200, 1e150, ...budget([], [0.1, 7, 1e-9, 1e9])])(
    'stays round robin with equal weights of %d across many virtual time resets',
    (weight) => {
      const balancer = new EarliestDeadlineFirst(equalNodes(3, weight));
      const round = [balancer.pick(), balancer.pick(), balancer.pick()];
      let other = 0;
      for (let i = 0; i < 400_000; i++) if (balancer.pick() !== round[i % 3]) other++;
      expect(other).toBe(0);
    },
  );

  it('repeats the same cycle with weights 3 and 7 across many virtual time resets', () => {
    const balancer = new EarliestDeadlineFirst([...equalNodes(4, 7), ['x', 3], ['y', 3]]);
    const round = Array.from({ length: 34 }, () => balancer.pick());
    let other = 0;
    for (let i = 0; i < budget(500_000, 1_700_000); i++) if (balancer.pick() !== round[i % 34]) other++;
    expect(other).toBe(0);
  });

  it('honours fractional weights while equal-weight nodes still alternate', () => {
    const balancer = new EarliestDeadlineFirst([...equalNodes(3, 29), ['x', 31.7], ['y', 97], ['z', 0.37]]);
    const turns: string[] = [];
    const count = budget(500_000, 2_000_000);
    const counts = tally(
      {
        pick: () => {
          const lease = balancer.pick();
          if (lease.node.startsWith('n')) turns.push(lease.node);
          return lease;
        },
      },
      count,
    );
    expect(turns.every((node, i) => node === `n${i % 3}`)).toBe(true);
    const total = 3 * 29 + 31.7 + 97 + 0.37;
    for (const [node, weight] of [['n0', 29] as const, ['x', 31.7] as const, ['y', 97] as const, ['z', 0.37] as const])
      expect(Math.abs(counts.get(node)! - (count * weight) / total)).toBeLessThan(1.5);
  });

  it('picks the first node at random by weight, to avoid a thundering herd', () => {
    const nodes = [['a', 5] as const, ['b', 1] as const, ['c', 1] as const];
    const last = 3 * 65_536 - 1;
    const round = 'aaaabca';
    for (const picks of [0, 1, 4, 5, 6, 7, 700_000 % last, last]) {
      const built = new EarliestDeadlineFirst(nodes, startingAt(picks, 3));
      expect(sequence(built, 7)).toBe(`${round}${round}`.slice(picks % 7, (picks % 7) + 7));
    }
    const random = seededRandom(7);
    const first = tally({ pick: () => new EarliestDeadlineFirst(nodes, { random }).pick() }, 7000);
    for (const [node, weight] of nodes) {
      const sigma = Math.sqrt((7000 * weight * (7 - weight)) / 49);
      expect(Math.abs(first.get(node)! - 1000 * weight)).toBeLessThan(5 * sigma);
    }
    expect(tally({ pick: () => new EarliestDeadlineFirst(nodes).pick() }, 100).get('a')).toBe(100);
  });

  it('handles weights of any magnitude', async () => {
    const weight = fc.double({ min: Number.MIN_VALUE, noNaN: true, max: 1e150 });
    await fc.assert(
      fc.property(fc.array(weight, { minLength: 1 }), fc.nat(), (weights, seed) => {
        const nodes = weights.map((weight, i) => [`n${i}`, weight] as const);
        const balancer = new EarliestDeadlineFirst(nodes, { random: seededRandom(seed) });
        for (let i = 0; i < 20; i++) expect(balancer.nodes).toContain(balancer.pick().node);
      }),
    );
    const apart = new EarliestDeadlineFirst([['a', 1e9], ['b', 1e9], 'c']);
    const counts = tally(apart, 1_000_000);
    expect([counts.get('a'), counts.get('b'), counts.get('c')]).toEqual([500_000, 500_000, undefined]);
  });
});
