import { expect, it } from 'vitest';
import { isOverdue } from '../../../src/replication/state/overdue.js';

it.each([
  ['an entry that expired after the last commit', 0, false, true],
  ['an expired entry that a later commit hides', 1000, false, false],
  ['a timer that a later commit has not run yet', 1000, true, true],
])('`isOverdue` decides whether queries wait for %s', (_case, committedAt, isTimer, expected) => {
  const next = [500, 0, 0];
  const scheduler = { next, nextCall: isTimer ? next : undefined };
  const contents = { showCommitted() {}, time: committedAt, store: { scheduler } };
  expect(isOverdue({ contents, time: { read: () => 1000 } } as never, 100)).toBe(expected);
});
