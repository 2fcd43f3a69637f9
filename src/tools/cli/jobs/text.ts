import { describeWait, describeTiming, type ExplainedJob } from '../../../services/jobs/operate.ts';
import { durationText, type QueueCounts, type QueueProblem } from '../../../services/jobs/problems.ts';
import type { ScheduleInfo } from '../../../services/jobs/schedules/record.ts';
import { escapeControls } from '../terminal.ts';
import { truncateCell, table, timeText } from '../text.ts';

/** Formats queues and their counts as a table. */
export function queuesText(queues: readonly QueueCounts[]): string {
  if (queues.length === 0) return 'there are no queues\n';
  const rows = queues.map(
    ({ name, waiting, delayed, oldestMs, oldestDueMs = oldestMs, running, done, dead, isPaused }) => [
      name,
      ...[waiting, delayed, running, done, dead].map(String),
      oldestDueMs === 0 ? '' : `${Math.round(oldestDueMs / 100) / 10} s`,
      isPaused ? 'paused' : '',
    ],
  );
  return table([['queue', 'waiting', 'delayed', 'running', 'done', 'dead', 'oldest', ''], ...rows]);
}

/** Formats problems, one per line. */
export function problemsText(problems: readonly QueueProblem[]): string {
  return problems.map(({ reason, message }) => `${reason}: ${escapeControls(message)}\n`).join('');
}

/** Formats schedules as a table. */
export function schedulesText(schedules: readonly (ScheduleInfo & { readonly queue: string })[]): string {
  if (schedules.length === 0) return 'there are no schedules\n';
  const rows = schedules.map((schedule) => {
    const { queue, name, last, next, missed, skipped, overdueMs } = schedule;
    const note = overdueMs === undefined ? '' : `overdue by ${durationText(overdueMs)}`;
    return [
      queue,
      name,
      describeTiming(schedule),
      timeText(last),
      timeText(next),
      String(missed),
      String(skipped),
      note,
    ];
  });
  return table([['queue', 'schedule', 'when', 'last', 'next', 'missed', 'skipped', ''], ...rows]);
}

/** A job as a row of {@link jobsText}. */
export function jobRow(job: ExplainedJob): string[] {
  const { id, state, key, attempts, addedAt, input, error, progress } = job;
  const texts = [JSON.stringify(input), error?.message, describeWait(job), JSON.stringify(progress)];
  return [id, state, key ?? '', String(attempts), timeText(addedAt), ...texts.map(truncateCell)];
}

/** Formats job rows as a table. */
export function jobsText(rows: readonly string[][]): string {
  if (rows.length === 0) return 'there are no such jobs\n';
  return table([['id', 'state', 'key', 'attempts', 'added', 'input', 'error', 'waits for', 'progress'], ...rows]);
}

/** Formats all details of a job. */
export function jobText(job: ExplainedJob): string {
  const { queue, id, state, key, priority, attempts, input, progress, result, error } = job;
  const values = Object.entries({ input, progress, result }).map(([name, value]) => [name, JSON.stringify(value)]);
  const fields = [
    ...Object.entries({ queue, id, state, key, priority, attempts }).map(([name, value]) => [name, `${value ?? ''}`]),
    ['added', timeText(job.addedAt)],
    ['due', timeText(job.runAt) || 'when its children have finished'],
    ['waits for', describeWait(job)],
    ['finished', timeText(job.finishedAt)],
    ...values,
    ['error', error?.message],
  ].filter((field): field is string[] => Boolean(field[1]));
  const stack = typeof error?.stack === 'string' ? error.stack.split('\n') : [];
  return table(fields) + stack.map((line) => `  | ${escapeControls(line)}\n`).join('');
}
