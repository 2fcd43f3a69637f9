import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { majority } from '../../../src/entries/quorum.ts';
import { load, minimalQuorums, optimalStrategy } from '../../../src/entries/quorum/analysis.ts';
import { budget } from '../../support/budget.ts';
import { anySystem } from '../naive.ts';
import { anyPair, letters, lowerBound, expectNear } from './optimal-strategy-fixtures.ts';

describe('optimalStrategy of any system', () => {
  it('achieves an independently computed lower bound on the load', async () => {
    await fc.assert(
      fc.property(anyPair(6), fc.constantFrom(0, 0.25, 0.5, 0.9, 1), async (pair, fraction) => {
        const strategy = await optimalStrategy({ ...pair, readFraction: fraction });
        expectNear(strategy.load(fraction), lowerBound({ ...pair, fraction, network: 12 }));
        const sum = (picked: typeof strategy.reads): number =>
          picked.reduce((p, { probability }) => p + probability, 0);
        expectNear(sum(strategy.reads), 1);
        expectNear(sum(strategy.writes), 1);
      }),
      { numRuns: budget(20, 300) },
    );
  });

  it('satisfies the Naor-Wool load bounds, and their exact formula for majorities', async () => {
    await fc.assert(
      fc.property(anySystem(7), async (system) => {
        fc.pre(minimalQuorums(system).every((one) => one.length * 2 > system.members.length));
        const smallest = Math.min(...minimalQuorums(system).map(({ length }) => length));
        const found = await load({ system });
        expect(found).toBeGreaterThan(Math.max(1 / smallest, smallest / system.members.length) - 1e-6);
      }),
      { numRuns: budget(15, 200) },
    );
    for (const n of [1, 4, 7, 11])
      expectNear(await load({ system: majority(letters(n)) }), (Math.floor(n / 2) + 1) / n);
  });
});
