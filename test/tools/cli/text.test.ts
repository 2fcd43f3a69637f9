import { expect, it } from 'vitest';
import { jobText, queuesText, schedulesText } from '../../../src/tools/cli/jobs/text.ts';
import { truncateCell, reportText } from '../../../src/tools/cli/text.ts';

it('truncates a table cell to 60 characters', () => {
  expect([60, 61].map((length) => truncateCell('x'.repeat(length)))).toEqual(['x'.repeat(60), `${'x'.repeat(59)}…`]);
});

it('a journal report shows where a write was interrupted', () => {
  const unfinished = { path: 'segment', offset: 70, bytes: 5 };
  const report = { directory: 'd', cluster: 'c', node: 'n', takenAt: null, groups: [], bytes: 75, unfinished };
  expect(reportText(report)).toContain('5 bytes at byte 70 of segment');
});

it('prints each queue count under the right column', () => {
  const queue = { name: 'mail', waiting: 1, delayed: 2, running: 3, done: 4, dead: 5, oldestMs: 6780, isPaused: false };
  expect(queuesText([queue]).replace(/ +/g, ' ')).toBe(
    'queue waiting delayed running done dead oldest\nmail 1 2 3 4 5 6.8 s\n',
  );
});

it("prints a schedule's times and counts under the right columns", () => {
  const schedule = { queue: 'q', name: 's', definition: null, last: 0, next: 7, missed: 1, skipped: 2 };
  expect(schedulesText([schedule as never])).toMatch(/last +next +missed +skipped\n.*\.000Z .*\.007Z +1 +2\n$/);
});

it('prints a job result of 0, and escapes control characters in the stack trace', () => {
  const job = { addedAt: 0, runAt: null, finishedAt: null, result: 0, error: { stack: 'first\n\x1b[2Jsecond' } };
  const text = jobText(job as never);
  expect(text).toMatch(/result +0\n {2}\| first\n {2}\| .*second\n$/);
  expect(text).not.toContain('\x1b');
});
