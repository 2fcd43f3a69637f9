import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  and,
  committedIndex,
  isQuorum,
  joint,
  majority,
  or,
  tally,
  type QuorumSystem,
  type VoteResult,
} from '../../src/entries/quorum.ts';
import { budget } from '../support/budget.ts';
import { allSystems } from './all-systems.ts';
import { anySystem, naiveIsQuorum, subsets } from './naive.ts';
import { publishedCommits, publishedVotes } from './published-cases.ts';

/** Yes, no, or not voted yet. */
type Vote = boolean | undefined;

/** Decides the result by trying every outcome of the missing votes. */
function naiveTally(system: QuorumSystem, votes: readonly Vote[]): VoteResult {
  const missing = votes.findIndex((vote) => vote === undefined);
  if (missing < 0) return naiveIsQuorum(system, new Set(system.members.filter((_, i) => votes[i]))) ? 'won' : 'lost';
  const results = [true, false].map((vote) => naiveTally(system, votes.with(missing, vote)));
  return results[0] === results[1] ? results[0]! : 'pending';
}

/** The highest index that a quorum has reached. Never -Infinity, since the set of all members is a quorum. */
function naiveCommitted(system: QuorumSystem, indexes: readonly number[]): number {
  const membersAt = (index: number): Set<string> => new Set(system.members.filter((_, i) => indexes[i]! >= index));
  return Math.max(...indexes.filter((index) => naiveIsQuorum(system, membersAt(index))));
}

/** Parses a published test case into its system, the value of each member, and the expected result. */
function parseCase(text: string): { system: QuorumSystem; values: string[]; result: string } {
  const groups = Array.from(text.matchAll(/\[([^\]]*)\]/g), ([, ids]) => ids!.split(',').filter(Boolean));
  const [values, result] = text.split(' ').slice(-2) as [string, string];
  const systems = groups.map((group) => majority(group));
  return { system: systems.length === 1 ? systems[0]! : joint(...systems), values: values.split(','), result };
}

/** Every combination of yes, no and not voted. */
function* everyVote(members: number): Iterable<Vote[]> {
  for (let code = 0; code < 3 ** members; code++) {
    yield Array.from({ length: members }, (_, i) => [undefined, true, false][Math.floor(code / 3 ** i) % 3]);
  }
}

const letters = (count: number): string[] => Array.from({ length: count }, (_, i) => String.fromCharCode(97 + i));

describe('tally', () => {
  it.each(publishedVotes)("matches etcd's vote test case %s", (text) => {
    const { system, values, result } = parseCase(text);
    const cast = system.members.map((id, i) => [id, values[i]] as const).filter(([, vote]) => vote !== '_');
    const votes = Object.fromEntries(cast.map(([id, vote]) => [id, vote === 'y']));
    expect(tally(system, votes)).toBe(result);
  });

  it('ignores votes from non-members', () => {
    expect(tally(majority(['a', 'b', 'c']), { a: true, x: true, y: true })).toBe('pending');
    expect(tally(majority(['a', 'b', 'c']), { a: false, x: false, y: false })).toBe('pending');
  });

  it('reports a joint vote as lost as soon as either group has a majority against', () => {
    const system = joint(majority(['a', 'b', 'c']), majority(['x', 'y', 'z']));
    expect(tally(system, { x: false, y: false })).toBe('lost');
    expect(tally(system, { a: true, b: true, x: false })).toBe('pending');
  });

  it('matches a brute-force tally for every small built-in system', () => {
    for (const [name, system] of allSystems(budget(4, 5))) {
      for (const votes of everyVote(system.members.length)) {
        const cast = Object.fromEntries(system.members.map((id, i) => [id, votes[i]])) as Record<string, boolean>;
        if (tally(system, cast) !== naiveTally(system, votes)) expect.fail(`${name}: ${votes.join()}`);
      }
    }
  });

  it('matches a brute-force tally for random systems', async () => {
    const votes = fc.array(fc.constantFrom(true, false, undefined), { minLength: 7, maxLength: 7 });
    await fc.assert(
      fc.property(anySystem(7), votes, (system, all) => {
        const own = system.members.map((_, i) => all[i]);
        const cast = Object.fromEntries(system.members.map((id, i) => [id, own[i]]));
        expect(tally(system, cast as Record<string, boolean>)).toBe(naiveTally(system, own));
      }),
      { numRuns: budget(60, 2000) },
    );
  });
});

describe('isQuorum', () => {
  it('matches the definition for every subset of every small built-in system', () => {
    let compared = 0;
    for (const [name, system] of allSystems(budget(5, 7))) {
      for (const set of subsets(system.members)) {
        if (isQuorum(system, set) !== naiveIsQuorum(system, set)) expect.fail(`${name}: {${[...set].join()}}`);
        compared++;
      }
    }
    expect(compared).toBeGreaterThan(budget(5000, 50_000));
  });

  it('matches the definition for every subset of random systems', async () => {
    await fc.assert(
      fc.property(anySystem(6), (system) => {
        for (const set of subsets(system.members)) expect(isQuorum(system, set)).toBe(naiveIsQuorum(system, set));
      }),
      { numRuns: budget(15, 300) },
    );
  });

  it('ignores non-members', () => {
    expect(isQuorum(majority(['a', 'b', 'c']), ['a', 'x', 'y'])).toBe(false);
    expect(isQuorum(or('a', 'b'), ['x', 'b'])).toBe(true);
  });
});

describe('committedIndex', () => {
  it.each(publishedCommits)("matches etcd's commit test case %s", (text) => {
    const { system, values, result } = parseCase(text);
    const indexes = system.members.map((_, i) => (values[i] === '_' ? 0 : Number(values[i])));
    expect(committedIndex(system, indexes)).toBe(Number(result));
  });

  it('returns the highest index that a quorum has reached, for random systems', async () => {
    const indexes = fc.array(fc.nat({ max: 9 }), { minLength: 7, maxLength: 7 });
    await fc.assert(
      fc.property(anySystem(7), indexes, (system, all) => {
        const own = all.slice(0, system.members.length);
        expect(committedIndex(system, own)).toBe(naiveCommitted(system, own));
      }),
      { numRuns: budget(100, 3000) },
    );
  });

  it('keeps no state between calls with different groups', () => {
    expect(committedIndex(majority(letters(7)), [9, 9, 9, 9, 9, 9, 9])).toBe(9);
    expect(committedIndex(majority(letters(3)), [1, 2, 3])).toBe(2);
    expect(committedIndex(majority(letters(1)), [0])).toBe(0);
  });

  it('does not mutate its input', () => {
    const indexes = Float64Array.of(3, 1, 2);
    committedIndex(majority(letters(3)), indexes);
    expect([...indexes]).toEqual([3, 1, 2]);
  });

  it('ignores extra indexes beyond the number of members', () => {
    expect(committedIndex(majority(letters(3)), Float64Array.of(5, 6, 7, 100, 100, 100))).toBe(6);
  });

  it('refuses fewer indexes than members', () => {
    expect(() => committedIndex(majority(letters(3)), [1, 2])).toThrow(
      new RangeError('indexes has length 2; pass one index for each of the 3 members'),
    );
  });

  it('supports indexes beyond 32 bits', () => {
    const indexes = [Number.MAX_SAFE_INTEGER, 2 ** 40, 2 ** 33];
    expect(committedIndex(majority(letters(3)), indexes)).toBe(2 ** 40);
  });

  it('is Infinity for an empty system, which therefore does not affect a joint quorum', () => {
    expect(committedIndex(and(), [])).toBe(Infinity);
    expect(committedIndex(joint(majority([]), majority(['a'])), [7])).toBe(7);
  });
});

describe('invalid systems and votes', () => {
  it('tally rejects a numeric vote instead of ignoring it', () => {
    expect(() => tally(majority(['a']), { a: 1 as never })).toThrow('the vote of a is 1; it must be true or false');
  });
});

it('tally treats a null vote as not yet cast', () => {
  expect(tally(majority(['a', 'b', 'c']), { a: true, b: false, c: null as never })).toBe('pending');
});
