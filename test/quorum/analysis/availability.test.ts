import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  and,
  choose,
  grid,
  hierarchical,
  majority,
  or,
  readWrite,
  tree,
  weighted,
  type QuorumSystem,
} from '../../../src/entries/quorum.ts';
import { failureProbability, resilience } from '../../../src/entries/quorum/analysis.ts';
import { budget } from '../../support/budget.ts';
import { anySystem, naiveIsQuorum, subsets } from '../naive.ts';

const letters = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i}`);
const square = (size: number): string[][] =>
  Array.from({ length: size }, (_, i) => letters(size * size).slice(size * i, size * i + size));

/** By brute force: one less than the fewest failures that leave no quorum. */
function naiveResilience(system: QuorumSystem): number {
  const without = (failed: ReadonlySet<string>): Set<string> =>
    new Set(system.members.filter((member) => !failed.has(member)));
  const fatal = [...subsets(system.members)].filter((failed) => !naiveIsQuorum(system, without(failed)));
  return Math.min(...fatal.map(({ size }) => size)) - 1;
}

function naiveFailure(system: QuorumSystem, probability: Readonly<Record<string, number>>): number {
  let sum = 0;
  for (const up of subsets(system.members)) {
    if (naiveIsQuorum(system, up)) continue;
    sum += system.members.reduce((p, id) => p * (up.has(id) ? 1 - probability[id]! : probability[id]!), 1);
  }
  return sum;
}

describe('resilience', () => {
  it('matches a brute-force count of tolerated failures for random systems', async () => {
    await fc.assert(
      fc.property(anySystem(7), (system) => {
        expect(resilience(system)).toBe(naiveResilience(system));
      }),
      { numRuns: budget(60, 1000) },
    );
  });

  const rows = readWrite({ read: or(and('a', 'b', 'c'), and('d', 'e', 'f')) });

  it.each([
    ['reads of the grid abc + def', rows.read, 1],
    ['writes of the grid abc + def', rows.write, 2],
    ['both', rows, 1],
    ['(a + a + c)(d + e + f)', and(or('a', 'a', 'c'), or('d', 'e', 'f')), 1],
    ['choose 2 of ab, ac, d', choose(2, and('a', 'b'), and('a', 'c'), 'd'), 0],
    ['choose 2 of 5', choose(2, ...'abcde'), 3],
    ['ab + bc + ad + ade', or(and('a', 'b'), and('b', 'c'), and('a', 'd'), and('a', 'd', 'e')), 1],
    ['majority of 3', majority(letters(3)), 1],
    ['majority of 5', majority(letters(5)), 2],
    ['grid of 3 by 3', grid(square(3)), 2],
    ['3 groups of 3', hierarchical(square(3)), 3],
  ])('matches the published value for %s', (_name, system, expected) => {
    expect(resilience(system)).toBe(expected);
  });

  it('is Infinity if every set is a quorum, and -1 if no quorum exists', () => {
    expect(resilience(and())).toBe(Infinity);
    expect(resilience({ ...majority(['a', 'b']), threshold: 3 })).toBe(-1);
  });

  it.each([
    ['a majority of 101', majority(letters(101)), 50],
    ['a tree of 63', tree(letters(63)), 5],
    ['7 groups of 7', hierarchical(square(7)), 15],
    ['a grid of 6 by 6', grid(square(6)), 5],
    ['60 weighted members', weighted(Object.fromEntries(letters(60).map((id, i) => [id, 1 + (i % 7)]))), 18],
  ])('scales to %s', (_name, system, expected) => {
    expect(resilience(system)).toBe(expected);
  });

  it('scales to 1000 members with many distinct weights', () => {
    const weights = letters(1000).map((_, i) => 1 + ((i * 7919) % 1009));
    const system = weighted(Object.fromEntries(letters(1000).map((id, i) => [id, weights[i]!])));
    let left = weights.reduce((sum, weight) => sum + weight, 0);
    const heaviestFirst = weights.sort((a, b) => b - a);
    const fatal = heaviestFirst.findIndex((weight) => (left -= weight) < system.threshold) + 1;
    expect(resilience(system)).toBe(fatal - 1);
  });
});

describe('failureProbability', () => {
  it('equals the total probability of all non-quorum sets, for any system', async () => {
    const chance = fc.double({ min: 0, max: 1, noNaN: true });
    await fc.assert(
      fc.property(anySystem(7), fc.array(chance, { minLength: 7, maxLength: 7 }), (system, chances) => {
        const probability = Object.fromEntries([...'abcdefg'].map((id, i) => [id, chances[i]!]));
        expect(failureProbability(system, probability)).toBeCloseTo(naiveFailure(system, probability), 10);
      }),
      { numRuns: budget(60, 1000) },
    );
  });

  it.each([
    ['majority of 3', majority(letters(3)), 0.028],
    ['majority of 5', majority(letters(5)), 0.00856],
    ['grid of 3 by 3', grid(square(3)), 0.033309],
    ['3 groups of 3', hierarchical(square(3)), 0.002308],
  ])('matches the published value at p = 0.1 for %s', (_name, system, expected) => {
    expect(Math.abs(failureProbability(system, 0.1) - expected)).toBeLessThan(1e-6);
  });

  it('counts a read/write system as failed if either reads or writes lack a quorum', () => {
    const pair = readWrite({ read: or('a', 'b') });
    expect(failureProbability(pair.read, 0.1)).toBeCloseTo(0.01, 12);
    expect(failureProbability(pair, 0.1)).toBeCloseTo(0.19, 12);
  });

  it('is 0 if members never fail, and 1 if they always fail', () => {
    expect([0, 1].map((p) => failureProbability(majority(letters(5)), p))).toEqual([0, 1]);
    expect(failureProbability(and(), 1)).toBe(0);
  });

  it('scales to dozens of members', () => {
    expect(failureProbability(majority(letters(101)), 0.5)).toBeCloseTo(0.5, 10);
    expect(failureProbability(tree(letters(63)), 0.1)).toBeCloseTo(5.1371866834e-5, 12);
  });

  it('is exact for weights whose sums are all different', () => {
    const ids = letters(16);
    const system = weighted(Object.fromEntries(ids.map((id, i) => [id, 2 ** i])));
    expect(failureProbability(system, 0.5)).toBeCloseTo(0.5, 12); // the heaviest member alone is a quorum
    expect(failureProbability(system, 0.1)).toBeCloseTo(0.1, 12);
  });

  it('rejects an out-of-range or missing probability', () => {
    expect(() => failureProbability(majority(['a']), 1.5)).toThrow('probability of a is 1.5');
    expect(() => failureProbability(majority(['a', 'b']), { a: 0.1 })).toThrow('probability of b is undefined');
  });
});

it('`failureProbability` is unchanged when all weights are multiplied by 2^16', () => {
  const failureWith = (weight: number) =>
    failureProbability(and(weighted(letters(5).map((id) => [id, weight] as const)), or(...letters(5))), 0.1);
  expect(failureWith(2 ** 16)).toBeCloseTo(failureWith(1), 12);
});
