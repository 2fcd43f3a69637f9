/** Diagnoses stalled queues, and describes each problem with its remedy. */
import { countInBatches } from '../engine-client/operate.ts';
import type { JobCounts, JobEngine } from './engine.ts';
import { readQueueHealth, type QueueHealth } from './health.ts';
import { scheduleInfoOf, type ScheduleInfo } from './schedules/record.ts';
import { readPage } from './schedules/stored.ts';

/** How long due jobs may wait without a worker before this is reported. */
const MAX_UNATTENDED_MS = 30_000;
/** How long a job may wait behind another job of its key. */
const MAX_BLOCKED_MS = 60_000;
/** How long a job may be due before the queue counts as backlogged. */
const MAX_DUE_MS = 600_000;
/** How long a job may keep being postponed. */
const MAX_STARVED_MS = 1_800_000;

const STARVATION_CAUSES = {
  debounce: 'a debounce; set maxDelayMs',
  'retry-later': 'RetryLaterError; check what its handler waits for',
  key: 'a delayed job of its key; give delayed jobs a key of their own',
};

/**
 * The maximum number of schedules that one check reads per queue. The rest are checked only through the due-time index.
 */
const MAX_SCANNED = 1000;

/** A queue with its counts and its health. */
export interface QueueCounts extends JobCounts, Partial<QueueHealth> {
  readonly name: string;
  /** The schedule that has been overdue longest; `null` if none is overdue. */
  readonly overdueSchedule?: { readonly name: string; readonly overdueMs: number } | null;
}

/** {@link QueueCounts} with all its fields. */
export type QueueReport = Required<Omit<QueueCounts, 'starved' | 'failing'>> & QueueHealth;

/** A reason why the work of a queue does not advance. */
export interface QueueProblem {
  readonly reason: 'failing' | 'no-worker' | 'blocked-key' | 'starved' | 'overdue-schedule' | 'backlog';
  /** The problem and its remedy. */
  readonly message: string;
}

/** Examines all queues that an engine lists, without retries. */
export async function examineQueues(engine: JobEngine, signal: AbortSignal): Promise<QueueReport[]> {
  return countInBatches(await engine.queues({ signal }), signal, async (name) => {
    const counts = await engine.counts(name, { signal });
    const health = await readQueueHealth(engine, name, counts, signal, 1); // one page, since this is polled
    return { name, ...counts, ...health, overdueSchedule: mostOverdue(await scanSchedules(engine, name, signal)) };
  });
}

async function scanSchedules(engine: JobEngine, queue: string, signal: AbortSignal): Promise<ScheduleInfo[]> {
  const { infos } = await readPage(engine, queue, { after: null, limit: MAX_SCANNED }, signal);
  if (infos.length === 0) return [];
  const due = await engine.dueSchedules?.(queue, 1, { signal });
  return [...infos, ...(due?.schedules.map(({ name, text }) => scheduleInfoOf(name, text, due.now)) ?? [])];
}

/** The schedule that has been overdue longest. */
export function mostOverdue(schedules: readonly ScheduleInfo[]): QueueReport['overdueSchedule'] {
  let worst: QueueReport['overdueSchedule'] = null;
  for (const { name, overdueMs = 0 } of schedules) if (overdueMs > (worst?.overdueMs ?? 0)) worst = { name, overdueMs };
  return worst;
}

/** The problems that stall a queue. Waiting jobs are no problem while the queue is paused. */
export function problemsOf(report: QueueReport): QueueProblem[] {
  const problems = report.isPaused ? [] : problemsOfJobs(report);
  if (report.overdueSchedule === null) return problems;
  const { name, overdueMs } = report.overdueSchedule;
  const symptom = `the schedule ${name} of ${report.name} is overdue by ${durationText(overdueMs)}`;
  const remedy = "start a process that defines it (with runBy: 'workers', a worker), or unschedule it";
  return [...problems, { reason: 'overdue-schedule', message: `${symptom}; ${remedy}` }];
}

function problemsOfJobs({
  name,
  failing,
  unattendedMs,
  blockedKey,
  starved,
  oldestDueMs,
}: QueueReport): QueueProblem[] {
  const problems: QueueProblem[] = [];
  if (failing !== undefined) {
    const symptom = `jobs of ${name} keep failing; attempt ${failing.attempts} of ${failing.id} failed`;
    problems.push({ reason: 'failing', message: `${symptom} with: ${failing.error}` });
  }
  if (unattendedMs > MAX_UNATTENDED_MS) {
    const symptom = `no worker has taken the due jobs of ${name} for ${durationText(unattendedMs)}`;
    problems.push({ reason: 'no-worker', message: `${symptom}; start one` });
  }
  if (blockedKey !== null && blockedKey.waitMs > MAX_BLOCKED_MS) {
    const symptom = `a job of ${name} has waited ${durationText(blockedKey.waitMs)} for the key ${blockedKey.key}`;
    const remedy = 'run or cancel the job that holds it, which quorate jobs list --key shows';
    problems.push({ reason: 'blocked-key', message: `${symptom}; ${remedy}` });
  }
  if (problems.every(({ reason }) => reason === 'failing') && oldestDueMs > MAX_DUE_MS) {
    const symptom = `a job of ${name} has been due for ${durationText(oldestDueMs)}`;
    problems.push({ reason: 'backlog', message: `${symptom}; add workers, or raise their concurrency or the limits` });
  }
  if (starved !== undefined && starved.waitMs > MAX_STARVED_MS) {
    const symptom = `the job ${starved.id} of ${name} has been postponed for ${durationText(starved.waitMs)}`;
    problems.push({ reason: 'starved', message: `${symptom} by ${STARVATION_CAUSES[starved.reason]}` });
  }
  return problems;
}

/** A human-readable duration, such as `45 s` or `3 min`. */
export function durationText(ms: number): string {
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}
