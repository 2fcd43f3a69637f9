import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from '../../src/entries/core.ts';
import {
  and,
  choose,
  dissemination,
  dual,
  formatSystem,
  grid,
  hierarchical,
  isQuorum,
  joint,
  majority,
  majoritySize,
  masking,
  MAX_QUORUM_PARTS,
  or,
  readWriteCounts,
  tree,
  wall,
  weighted,
  type QuorumSystem,
} from '../../src/entries/quorum.ts';
import { budget } from '../support/budget.ts';
import { anySystem, naiveIsQuorum, minimalQuorums, subsets } from './naive.ts';

/** The minimal quorums as sorted strings. */
function quorumsOf(system: QuorumSystem): string[] {
  return minimalQuorums(system)
    .map((set) => [...set].sort().join(''))
    .sort();
}

const nine = ['abc', 'def', 'ghi'].map((row) => [...row]);

describe('majority', () => {
  it.each([
    [0, 0],
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [64, 33],
  ])('a majority of %i members is %i', (size, needed) => {
    expect(majoritySize(size)).toBe(needed);
  });

  it('has every majority-sized subset as a minimal quorum', () => {
    expect(quorumsOf(majority(['a', 'b', 'c']))).toEqual(['ab', 'ac', 'bc']);
    expect(minimalQuorums(majority([...'abcde']))).toHaveLength(10);
  });

  it('rejects duplicate members and invalid ids', () => {
    expect(() => majority(['a', 'b', 'a'])).toThrow('members is "a,b,a"; it must be a list without duplicates');
    expect(() => majority(['a b'])).toThrow('member is "a b"');
    expect(() => majority([null as unknown as string])).toThrow('member is null');
  });
});

describe('a quorum expression', () => {
  it('names each member once, in order of first appearance', () => {
    expect(and('c', or('a', 'c'), choose(2, 'b', 'a', 'd')).members).toEqual(['c', 'a', 'b', 'd']);
  });

  it('is formatted with the names of the functions that built it', () => {
    const system = and('a', or('b', 'c'), choose(2, 'd', 'e', 'f'), weighted({ g: 2, h: 1 }, 2));
    expect(formatSystem(system)).toBe('and(a, or(b, c), choose(2, d, e, f), weighted(2, g: 2, h: 1))');
  });

  it('rejects an empty `or` and an out-of-range threshold', () => {
    expect(() => or()).toThrow('parts is an array; it must be at least one member or system');
    expect(() => choose(3, 'a', 'b')).toThrow('threshold is 3; it must be a whole number from 1 to 2');
    expect(() => choose(0, 'a', 'b')).toThrow('threshold is 0; it must be a whole number from 1 to 2');
  });

  it(`accepts ${MAX_QUORUM_PARTS} parts and rejects one more`, () => {
    const members = (count: number): string[] => Array.from({ length: count }, (_, i) => `node-${i}`);
    expect(isQuorum(majority(members(MAX_QUORUM_PARTS)), members(MAX_QUORUM_PARTS / 2 + 1))).toBe(true);
    expect(() => majority(members(MAX_QUORUM_PARTS + 1))).toThrow('parts is 1025; it must be at most 1024');
  });

  it("is unaffected by later changes to the caller's array", () => {
    const parts = ['a', 'b'];
    const system = choose(1, ...parts);
    parts[0] = 'x';
    expect(system.parts).toEqual(['a', 'b']);
  });
});

describe('dual', () => {
  it('turns k of n into n - k + 1 of n, recursively', () => {
    expect(formatSystem(dual(choose(2, 'a', 'b', 'c', 'd')))).toBe('choose(3, a, b, c, d)');
    expect(formatSystem(dual(or(and('a', 'b'), 'c')))).toBe('and(or(a, b), c)');
  });

  it('accepts exactly the sets that intersect every quorum of the original system', async () => {
    await fc.assert(
      fc.property(anySystem(6), (system) => {
        const quorums = [...subsets(system.members)].filter((set) => naiveIsQuorum(system, set));
        for (const set of subsets(system.members)) {
          expect(naiveIsQuorum(dual(system), set)).toBe(
            quorums.every((quorum) => [...quorum].some((id) => set.has(id))),
          );
        }
      }),
      { numRuns: budget(25, 200) },
    );
  });

  it('returns the original system when applied twice', async () => {
    await fc.assert(
      fc.property(anySystem(7), (system) => {
        expect(formatSystem(dual(dual(system)))).toBe(formatSystem(system));
      }),
    );
  });

  it('throws for a system without members', () => {
    expect(() => dual(and())).toThrow('a system with at least one member');
  });
});

describe('weighted', () => {
  it('requires more than half of the total weight unless a threshold is given', () => {
    expect(quorumsOf(weighted({ a: 3, b: 1, c: 1, d: 1 }))).toEqual(['ab', 'ac', 'ad']);
    expect(quorumsOf(weighted({ a: 2, b: 1, c: 1 }, 2))).toEqual(['a', 'bc']);
  });

  it('leaves a member of weight 0 out of the minimal quorums', () => {
    expect(quorumsOf(weighted({ a: 1, b: 0 }))).toEqual(['a']);
  });

  it('accepts nested systems as weighted parts', () => {
    const system = weighted([
      [majority(['a', 'b', 'c']), 2],
      ['d', 1],
    ]);
    expect(quorumsOf(system)).toEqual(['ab', 'ac', 'bc']);
  });

  it.each([
    [{ a: -1, b: 3 }, undefined, 'weight of a is -1'],
    [{ a: 0.5 }, undefined, 'weight of a is 0.5'],
    [{ a: 0 }, undefined, 'the sum of the weights is 0'],
    [{ a: 1 }, 2, 'threshold is 2; it must be a whole number from 1 to 1'],
    [{ a: 2 ** 31 - 1, b: 1 }, undefined, 'the sum of the weights is 2147483648'],
  ])('refuses %j with threshold %s', (weights, threshold, message) => {
    expect(() => weighted(weights as Record<string, number>, threshold)).toThrow(message);
  });
});

it('majority refuses a record of weights, which it would ignore', () => {
  expect(() => majority({ a: 3, b: 1 } as never)).toThrow(InvalidOptionError);
});

describe('grid', () => {
  it('has a row and a column in each quorum', () => {
    const quorums = quorumsOf(grid(nine));
    expect(quorums).toHaveLength(9);
    expect(new Set(quorums.map((quorum) => quorum.length))).toEqual(new Set([5]));
    expect(quorums).toContain('abcdg');
  });

  it('rejects empty, ragged or overlapping rows', () => {
    expect(() => grid([])).toThrow('at least one row');
    expect(() => grid([['a'], []])).toThrow('at least one row');
    expect(() => grid([['a', 'b'], ['c']])).toThrow('rows is "[c]"; it must be rows of equal length');
    expect(() => grid([['a'], ['a']])).toThrow('rows is "a,a"; it must be a list without duplicates');
  });
});

describe('tree', () => {
  it('accepts a root-to-leaf path, or a quorum of both subtrees', () => {
    expect(quorumsOf(tree(['a', 'b', 'c']))).toEqual(['ab', 'ac', 'bc']);
    // With seven: root a, children b and c, leaves d e and f g.
    const quorums = quorumsOf(tree([...'abcdefg']));
    expect(quorums).toEqual(expect.arrayContaining(['abd', 'abe', 'acf', 'acg', 'ade', 'bcdf', 'defg']));
    expect(Math.min(...quorums.map((quorum) => quorum.length))).toBe(3);
  });

  it('requires the root and one child, or all children, at degree 3', () => {
    expect(quorumsOf(tree([...'abcd'], 3))).toEqual(['ab', 'ac', 'ad', 'bcd']);
  });

  it('a one-member tree has that member as its only quorum', () => {
    expect(quorumsOf(tree(['a']))).toEqual(['a']);
  });

  it('rejects an empty member list, and a degree below two', () => {
    expect(() => tree([])).toThrow('at least one member');
    expect(() => tree(['a', 'b'], 1)).toThrow('degree is 1');
  });
});

describe('wall', () => {
  it('requires one full row and one member of each row below it', () => {
    expect(quorumsOf(wall([['a'], ['b', 'c'], ['d', 'e', 'f']]))).toEqual([
      ...['abd', 'abe', 'abf', 'acd', 'ace', 'acf'],
      ...['bcd', 'bce', 'bcf', 'def'],
    ]);
  });
});

describe('hierarchical', () => {
  it('requires a majority within a majority of the groups', () => {
    const quorums = quorumsOf(hierarchical(nine));
    expect(quorums).toHaveLength(27);
    expect(new Set(quorums.map((quorum) => quorum.length))).toEqual(new Set([4]));
  });

  it('uses weights within a group, and omits groups of zero weight', () => {
    const system = hierarchical([{ a: 2, b: 1 }, { f: 0, g: 0 }, ['c', 'd', 'e'], { h: 0 }]);
    expect(system.members).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(quorumsOf(system)).toEqual(['acd', 'ace', 'ade']);
  });

  it('throws if no group has weight, or if a member is in two groups', () => {
    expect(() => hierarchical([{ a: 0 }])).toThrow('at least one group with a weight above 0');
    expect(() => hierarchical([['a'], { a: 1 }])).toThrow('groups is "a,a"; it must be a list without duplicates');
  });
});

describe('joint', () => {
  it('requires a quorum of each system', () => {
    const system = joint(majority(['a', 'b', 'c']), majority(['c', 'd', 'e']));
    expect(quorumsOf(system)).toEqual(['abde', 'acd', 'ace', 'bcd', 'bce']);
  });
});

describe.each([
  { name: 'dissemination', system: dissemination, times: 3, shared: 1 },
  { name: 'masking', system: masking, times: 4, shared: 2 },
])('$name', ({ system, times, shared }) => {
  it.each([0, 1, 2])(`any two quorums share at least ${shared} * f + 1 members, with f = %i faults`, (faults) => {
    for (const spare of [0, 1, 2]) {
      const members = [...'abcdefghijk'].slice(0, times * faults + 1 + spare);
      const quorums = minimalQuorums(system(members, faults));
      let least = Infinity;
      for (const one of quorums) {
        for (const other of quorums) least = Math.min(least, [...one].filter((id) => other.has(id)).length);
      }
      expect(least).toBeGreaterThanOrEqual(shared * faults + 1);
      expect(least).toBeLessThanOrEqual(shared * faults + 2); // quorums are no larger than necessary
    }
  });

  it('still has a quorum when the faulty members do not respond', () => {
    const members = [...'abcdefghi'].slice(0, times * 2 + 1);
    expect(isQuorum(system(members, 2), members.slice(2))).toBe(true);
  });

  it('refuses too few members', () => {
    const members = [...'abcdefghi'].slice(0, times * 2);
    expect(() => system(members, 2)).toThrow(`it must be at least ${times * 2 + 1} members to tolerate 2 faulty ones`);
  });
});

it.each<[string, QuorumSystem]>([
  ['majority', majority([...'abcdefg'])],
  ['weighted', weighted({ a: 3, b: 2, c: 2, d: 1, e: 1 })],
  ['grid', grid(nine)],
  ['tree', tree([...'abcdefghi'])],
  ['tree of degree 3', tree([...'abcdefghij'], 3)],
  ['wall', wall(['a', 'bc', 'def'].map((row) => [...row]))],
  ['hierarchical', hierarchical(nine)],
  ['dissemination', dissemination([...'abcd'], 1)],
  ['masking', masking([...'abcde'], 1)],
])('any two quorums of %s intersect', (_name, system) => {
  const quorums = minimalQuorums(system);
  for (const one of quorums) for (const other of quorums) expect([...one].some((id) => other.has(id))).toBe(true);
});

describe('arguments of the wrong type', () => {
  const refused: Record<string, () => unknown> = {
    'a string as members': () => majority('abc' as unknown as string[]),
    'a Set as a group': () => hierarchical([new Set(['a', 'b', 'c']), ['d']] as unknown as string[][]),
    'a Map as a group': () => hierarchical([new Map([['a', 1]]), ['d']] as unknown as string[][]),
    'a Map as weights': () => weighted(new Map([['a', 1]]) as unknown as Record<string, number>),
    'a string as a row': () => grid(['abc', 'def'] as unknown as string[][]),
    'a list as one part': () => choose(2, ['a', 'b', 'c'] as unknown as string),
    'a string as a set': () => isQuorum(majority(['a', 'b', 'c']), 'ab'),
    'too many members': () => majority(Array.from({ length: budget(150_000, 1e6) }, (_, i) => `n${i}`)),
    'too many members for readWriteCounts': () =>
      readWriteCounts(
        Array.from({ length: budget(150_000, 1e6) }, (_, i) => `n${i}`),
        { read: 1, write: budget(150_000, 1e6) },
      ),
  };

  it.each(Object.keys(refused))('throws InvalidOptionError when given %s', (name) => {
    expect(refused[name]).toThrow(InvalidOptionError);
  });

  it('accepts a Set of members in place of an array', () => {
    expect(formatSystem(majority(new Set(['a', 'b', 'c']) as unknown as string[]))).toBe('choose(2, a, b, c)');
  });
});
