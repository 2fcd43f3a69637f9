import { expect, it } from 'vitest';
import { createDivergenceChecks } from '../../../src/raft/leader-log/node/divergence-checks.ts';

/** A snapshot up to 4 in term 2, entries 5 and 6 in term 3, and 7 to 9 in term 5. Committed up to 7. */
const checks = createDivergenceChecks({
  role: 'follower',
  currentTerm: 5,
  commitIndex: 7,
  configurations: [{ index: 6 }],
  log: {
    snapshotIndex: 4,
    snapshotTerm: 2,
    firstIndex: 5,
    lastIndex: 9,
    terms: [
      { index: 5, term: 3 },
      { index: 7, term: 5 },
    ],
  },
} as never);
const append = (prevLogIndex: number, prevLogTerm: number, ...terms: number[]) => ({
  type: 'appendEntries',
  term: 5,
  prevLogIndex,
  prevLogTerm,
  entries: terms.map((term) => ({ term })),
});

it.each([
  ['a different last committed entry', append(5, 3, 3, 4, 5), 7],
  ['different uncommitted entries', append(5, 3, 3, 5, 6), 0],
  ['a different committed predecessor', append(7, 4), 7],
  ['a different uncommitted predecessor', append(8, 4), 0],
  ['too high a term within the snapshot', append(3, 3), 3],
  ['the term of the snapshot', append(3, 2), 0],
  ['an earlier term', { ...append(7, 4), term: 4 }, 0],
  ['a different snapshot', { type: 'installSnapshot', term: 5, lastIncludedIndex: 6, lastIncludedTerm: 4 }, 6],
])('`contradicts` checks whether a leader with %s conflicts with the committed log', (_, message, index) => {
  expect(checks.contradicts(message as never, 'b')).toBe(index);
});

it('`confirms` accepts only successful current-term replies whose `matchIndex` is in range', () => {
  const replies = [{ matchIndex: 5 }, { matchIndex: 6 }, {}, { matchIndex: 10 }, { term: 4 }, { success: false }];
  const reply = { type: 'appendEntriesReply', term: 5, success: true, matchIndex: 9 };
  expect(replies.map((one) => checks.confirms({ ...reply, ...one } as never))).toEqual([0, 6, 9, 0, 0, 0]);
});

it.each([
  [{ conflictIndex: 6 }, true],
  [{ conflictIndex: 7 }, false],
  [{ conflictTerm: 2 }, true],
  [{ conflictTerm: 3 }, false],
  [{ conflictTerm: 2, prevLogIndex: 4 }, false],
])('given an append rejection with %j, `lacks` reports whether the follower lost an entry: %s', (fields, lacks) => {
  const reply = { type: 'appendEntriesReply', term: 5, round: 2, conflictTerm: 0, prevLogIndex: 9, ...fields };
  expect(checks.lacks(reply as never, { leaderTerm: 5, index: 6, round: 1 })).toBe(lacks);
});
