import { expect, it } from 'vitest';
import { eventually, explore, type Model } from '../../../../src/entries/testing.ts';

/** Interchangeable counters, each of which counts to 2. */
function counters(size: number, key: (count: number) => number): Model<number[]> {
  return {
    initial: [Array<number>(size).fill(0)],
    next(counts, to) {
      for (const [at, count] of counts.entries()) to(`raise ${at}`, counts.with(at, Math.min(2, count + 1)));
    },
    symmetry: {
      size,
      permute: (counts, permutation) => counts.map((_, at) => counts[permutation.indexOf(at)]!),
      key: (counts, at) => key(counts[at]!),
    },
    eventually: { full: (counts) => counts.every((count) => count === 2) },
  };
}

it.each([
  [3, 1, 10],
  [4, 2, 15],
  [4, 3, 15],
  [5, 1, 21],
])('symmetry reduction of %i counters with %i sort keys leaves %i distinct states', (size, keys, distinct) => {
  expect(explore(counters(size, (count) => count % keys))).toMatchObject({ distinct, violation: null });
});

it('symmetry reduction keeps component indexes consistent along a counterexample', () => {
  const { violation } = explore({ ...counters(3, () => 0), always: { low: (counts) => !counts.includes(2) } });
  expect(violation!.path!.map(({ state }) => state.join(''))).toEqual(['000', '100', '200']);
});

it('`explore` finds a cycle between symmetric states that violates `eventually`', () => {
  const token: Model<{ at: number; kept: boolean }> = {
    initial: [0, 1].map((at) => ({ at, kept: false })),
    next: ({ at, kept }, to) => {
      if (!kept) to('pass on', { at: 1 - at, kept });
      to('keep', { at, kept: true });
    },
    properties: [eventually('kept', ({ kept }) => kept)],
    symmetry: { size: 2, permute: ({ at, kept }, permutation) => ({ at: permutation[at]!, kept }) },
  };
  expect(explore(token)).toMatchObject({ distinct: 2, violation: { name: 'kept', loopsTo: 0 } });
});
