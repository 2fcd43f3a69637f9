import { expect, it } from 'vitest';
import { problemsOf, type QueueReport } from '../../../src/services/jobs/problems.ts';

it.each([
  [1_800_000, []],
  [1_800_001, ['starved']],
])('a queue with a job that is starved for %i ms has the problems %j', (waitMs, reasons) => {
  const report = {
    name: 'q',
    blockedKey: null,
    overdueSchedule: null,
    starved: { id: 'a', reason: 'key', waitMs },
  } as QueueReport;
  expect(problemsOf(report).map(({ reason }) => reason)).toEqual(reasons);
});
