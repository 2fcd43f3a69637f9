import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { and, choose, grid, hierarchical, majority, or, tree, weighted } from '../../../src/entries/quorum.ts';
import { minimalQuorums } from '../../../src/entries/quorum/analysis.ts';
import { budget, isThorough } from '../../support/budget.ts';
import { anySystem, minimalQuorums as naiveMinimal } from '../naive.ts';
import { minimal, resilientQuorums } from './naive.ts';

const letters = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i}`);
const sortedKeys = (sets: Iterable<Iterable<string>>): string[] =>
  Array.from(sets, (set) => [...set].sort().join('')).sort();

describe('minimalQuorums', () => {
  it('lists quorums in member order', () => {
    expect(minimalQuorums(or(and('c', 'a'), 'b', and('a', 'd'))).map((set) => set.join(''))).toEqual(['ca', 'ad', 'b']);
  });

  it('returns exactly the minimal quorums of any system, without duplicates', async () => {
    await fc.assert(
      fc.property(anySystem(7), (system) => {
        const found = minimalQuorums(system);
        expect(sortedKeys(found)).toEqual(sortedKeys(naiveMinimal(system)));
        const position = (id: string): number => system.members.indexOf(id);
        const keys = found.map((set) => set.map((id) => String.fromCharCode(65 + position(id))).join(''));
        expect(keys).toEqual([...keys].sort());
      }),
      { numRuns: budget(30, 1000) },
    );
  });

  it.each([1, 2, 3])(
    'returns exactly the minimal quorums that survive %i failures, for any system',
    async (resilience) => {
      await fc.assert(
        fc.property(anySystem(6), (system) => {
          fc.pre(resilience <= system.members.length);
          const naive = minimal(resilientQuorums(system, resilience));
          expect(sortedKeys(minimalQuorums(system, { resilience }))).toEqual(sortedKeys(naive));
        }),
        { numRuns: budget(15, 300) },
      );
    },
  );

  it('returns the empty quorum for a system in which every set is a quorum', () => {
    expect(minimalQuorums(and())).toEqual([[]]);
    expect(minimalQuorums(and(), { resilience: 1 })).toEqual([[]]);
    expect(minimalQuorums(choose(2, and(), 'a', 'b'))).toEqual([['a'], ['b']]);
  });

  it('lists the 255 quorums of a tree of 15 members', () => {
    expect(minimalQuorums(tree(letters(15)))).toHaveLength(255);
  });

  it.each([
    ['grid', grid(['abc', 'def', 'ghi'].map((row) => [...row])), 9, 5],
    ['hierarchical', hierarchical(['abc', 'def', 'ghi'].map((row) => [...row])), 27, 4],
    ['majority of 3', majority(letters(3)), 3, 2],
    ['majority of 5', majority(letters(5)), 10, 3],
  ])('matches the published number and size of quorums for %s', (_name, system, count, size) => {
    const quorums = minimalQuorums(system);
    expect(quorums).toHaveLength(count);
    expect(new Set(quorums.map((quorum) => quorum.length))).toEqual(new Set([size]));
  });

  it('throws `quorums-too-many` when there are more than `limit` quorums', () => {
    expect(minimalQuorums(majority(letters(5)), { limit: 10 })).toHaveLength(10);
    const error = expect.objectContaining({ code: 'quorums-too-many' });
    expect(() => minimalQuorums(majority(letters(5)), { limit: 9 })).toThrow(error);
    expect(() => minimalQuorums(majority(letters(101)), { limit: 1000 })).toThrow('more than 1000 quorums');
    expect(() => minimalQuorums(majority(letters(9)), { resilience: 1, limit: 83 })).toThrow(error);
    expect(minimalQuorums(majority(letters(9)), { resilience: 1, limit: 84 })).toHaveLength(84);
  });

  it.runIf(isThorough)('throws `quorums-too-many` even when most candidate sets are not quorums', () => {
    const pairs = or(...Array.from({ length: 12 }, (_, i) => and(`a${i}`, `b${i}`)), weighted({ c: 1 }));
    const error = expect.objectContaining({ code: 'quorums-too-many' });
    expect(() => minimalQuorums(pairs, { resilience: 2, limit: 10 })).toThrow(error);
  });

  it('refuses options out of range', () => {
    expect(() => minimalQuorums(majority(['a']), { limit: 0 })).toThrow('limit is 0');
    expect(() => minimalQuorums(majority(['a']), { resilience: 2 })).toThrow('resilience is 2');
  });
});
