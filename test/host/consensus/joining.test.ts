import { expect, it } from 'vitest';
import { isBeforeJoining, recordJoinPosition, existedAtJoin } from '../../../src/host/consensus/joining.ts';

it.each([
  [11, 999, true, true],
  [12, 344, true, true],
  [12, 345, false, true],
  [12, 346, false, false],
  [13, 1, false, false],
])(
  '`isBeforeJoining` and `existedAtJoin` compare terms before indexes (term %i, index %i)',
  (term, index, ...expected) => {
    const state = { acquaintances: { a: 'joined 12 345' } };
    expect([isBeforeJoining, existedAtJoin].map((compare) => compare(state, 'a', { term, index }))).toEqual(expected);
  },
);

it('`recordJoinPosition` stores a position only if it is later than the recorded position', () => {
  const state = { acquaintances: {} };
  const stored: string[] = [];
  for (const index of [5, 4, 5, 9]) recordJoinPosition(state, 'a', { term: 2, index }, (note) => stored.push(note));
  expect(stored).toEqual(['joined 2 5', 'joined 2 9']);
});
