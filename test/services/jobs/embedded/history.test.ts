import { expect, it } from 'vitest';
import { historyOf, oldestCancelled } from '../../../../src/services/jobs/embedded/history.ts';
import {
  indexKey,
  sortableInt,
  type QueueStats,
  type ReadableState,
} from '../../../../src/services/jobs/embedded/rows.ts';
import { CANCELLED_OUTCOME } from '../../../../src/services/jobs/engine.ts';

const history = { since: 1, jobs: 5, finished: 9, uncountedDone: 1, uncountedDead: 0, doneBytes: 7, cancelledBytes: 8 };
const stats = { history, done: 3, dead: 2, finished: 9 } as QueueStats;

/** The state of a queue with 2500 dead jobs. */
function stateWith(...cancelled: number[]): ReadableState {
  const dead = Array.from(
    { length: 2500 },
    (_, number) => [indexKey('q', 'dead', sortableInt(number)), number] as const,
  );
  return {
    sequence: { value: 40 },
    rows: new Map(cancelled.map((number) => [number, '\0'.repeat(16)])),
    outcome: { get: (number: number) => (cancelled.includes(number) ? CANCELLED_OUTCOME : '{}') },
    finished: {
      entries: ({ from, to }: { from: string; to: string }) => dead.filter(([key]) => key >= from && key < to),
    },
  } as unknown as ReadableState;
}

it("`historyOf` returns a copy of the stored counters if they match the queue's totals", () => {
  const copy = historyOf(stateWith(), stats);
  expect(copy).toEqual(history);
  expect(copy).not.toBe(history);
});

it.each([
  ['an older release has removed a job', { ...stats, done: 1 }],
  ['an older release has finished one job and removed another', { ...stats, finished: 10 }],
  ['the queue has none', { done: 3, dead: 2, finished: 9 } as QueueStats],
  ['no finished job is left', { ...stats, done: 0, dead: 0, history: { ...history, jobs: 0 } }],
])('the history counters restart if %s', (_, changed) => {
  const { done, dead, finished } = changed;
  const counters = { uncountedDone: done, uncountedDead: dead, doneBytes: 0, cancelledBytes: 0 };
  expect(historyOf(stateWith(), changed)).toEqual({ since: 40, jobs: done + dead, finished, ...counters });
});

it.each([
  [0, [0, 0, 0]],
  [1999, [undefined, 1999, 1999]],
  [2000, [undefined, undefined, 2000]],
])('the search for a cancelled job skips %i failed jobs, at most 1000 per call', (failed, found) => {
  const [state, cursor] = [stateWith(failed, 2400), { ...stats, dead: 2500 }];
  expect(Array.from({ length: 3 }, () => oldestCancelled(state, 'q', cursor)?.number)).toEqual(found);
});
