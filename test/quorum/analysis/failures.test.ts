import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { choose, weighted, type Part, type QuorumSystem } from '../../../src/entries/quorum.ts';
import { failuresToLoseQuorum } from '../../../src/quorum/analysis/failures.ts';
import { budget } from '../../support/budget.ts';
import { naiveIsQuorum, subsets } from '../naive.ts';

/** Generates weighted systems of weighted groups, in which each member appears once. */
const groups = fc
  .array(
    fc.tuple(fc.integer({ min: 1, max: 4 }), fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 3 })),
    {
      minLength: 1,
      maxLength: 3,
    },
  )
  .map((list): QuorumSystem => {
    const parts = list.map(([weight, members], i): [Part, number] => [
      weighted(Object.fromEntries(members.map((own, k) => [`m${i}${k}`, own]))),
      weight,
    ]);
    return weighted(parts);
  });

it('failuresToLoseQuorum matches a brute-force search for the smallest fatal set of failures', async () => {
  await fc.assert(
    fc.property(groups, fc.array(fc.boolean(), { minLength: 9, maxLength: 9 }), (system, isThere) => {
      const { members } = system;
      const present = members.filter((_, i) => isThere[i]);
      const fatal = [...subsets(present)]
        .filter((failed) => !naiveIsQuorum(system, new Set(present.filter((id) => !failed.has(id)))))
        .map(({ size }) => size);
      const values = members.map((id) => (present.includes(id) ? 1 : 0));
      expect(failuresToLoseQuorum(system, values, 9)).toBe(Math.min(...fatal));
      expect(failuresToLoseQuorum(system, values, 1)).toBe(Math.min(2, ...fatal));
    }),
    { numRuns: budget(100, 500) },
  );
});

it('failuresToLoseQuorum returns its limit plus one when no set of failures is fatal', () => {
  expect(failuresToLoseQuorum(choose(0), [], 3)).toBe(4);
});
