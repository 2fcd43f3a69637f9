import { expect, it } from 'vitest';
import { Outages } from '../../../src/replication/state/outages.ts';
import { isOverdue } from '../../../src/replication/state/overdue.ts';

it.each([
  ['an entry that expired after the last commit', 0, false, true],
  ['an expired entry that a later commit hides', 1000, false, false],
  ['a timer that a later commit has not run yet', 1000, true, true],
])('`isOverdue` decides whether queries wait for %s', (_case, committedAt, isTimer, expected) => {
  const next = [400, 0, 0];
  const scheduler = { next, nextCall: isTimer ? next : undefined };
  const outages = new Outages();
  outages.applied(1, 0, committedAt, 1000);
  const contents = { showCommitted() {}, time: committedAt, outages, store: { scheduler } };
  expect(isOverdue({ contents, time: { read: () => 1000 } } as never, 100)).toBe(expected);
});

it.each([
  ['was begun on time after an idle period', { epoch: 1, time: 5010, lastAppliedAt: 1000 }, false],
  ['fell due while the primary ran a backlog', { epoch: 1, time: 9000, lastAppliedAt: 8990 }, false],
  ['fell due while the primary was paused', { epoch: 1, time: 9000, lastAppliedAt: 1000 }, true],
  ['fell due before a restart that has just replayed the log', { epoch: 2, time: 9000, lastAppliedAt: 8990 }, true],
])('`Outages` decides whether an outage has delayed a timer that %s', (_case, update, expected) => {
  const outages = new Outages();
  for (let now = 1000; now <= update.lastAppliedAt; now += 10) outages.applied(1, 1000, 1000, now);
  outages.applied(update.epoch, 1000, update.time, update.time);
  expect(outages.hasDelayed(5000, update.time)).toBe(expected);
});

it('`Outages` notices a pause of the primary amid due timers, while it lasts and afterwards', () => {
  const outages = new Outages();
  outages.applied(1, 1000, 5000, 5000);
  outages.applied(1, 5000, 5000, 5100);
  expect([5200, 9000].map((now) => outages.hasDelayed(5000, now))).toEqual([false, true]);
  outages.applied(1, 5000, 5000, 9000);
  outages.caughtUp(5000);
  expect(outages.hasDelayed(7000, 9000)).toBe(true);
});

it('`Outages` counts a backlog that a restarted member replays as delayed', () => {
  const outages = new Outages();
  outages.applied(1, 1000, 5000, 60_000);
  expect(outages.hasDelayed(5000, 60_000)).toBe(true);
});
