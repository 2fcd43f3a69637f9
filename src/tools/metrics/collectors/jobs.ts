import { countInBatches } from '../../../services/engine-client/operate.ts';
import { FailureCounter } from '../../../services/jobs/failures.ts';
import type { Jobs } from '../../../services/jobs/jobs.ts';
import { examineQueues, type QueueCounts } from '../../../services/jobs/problems.ts';
import type { Worker } from '../../../services/jobs/worker.ts';
import type { WorkerDurations, WorkerStatus } from '../../../services/jobs/worker-options.ts';
import { counter, gauge, histogram, type Metric, type MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';
import { countingMetrics, countInBackground, type CountingOptions } from './counting.ts';

/** The last counts of all queues; `null` if there is no recent count. */
export type JobsReading = {
  readonly queues: readonly (QueueCounts & { readonly failed?: number | undefined })[];
  readonly ageMs: number;
} | null;

const STATES = ['waiting', 'running', 'done', 'dead'] as const;

/**
 * Collects metrics of the queues of a `Jobs`. A scrape cannot wait for the engine, so this counts in the background: at
 * once, and then every `everyMs`. While counting fails, the counts are omitted and `quorate_jobs_up` is 0. All
 * processes see the same queues, so add this collector in only one or two processes.
 *
 * @throws InvalidOptionError
 */
export function jobMetrics(jobs: Pick<Jobs, 'engine'>, options: CountingOptions = {}): Collector<JobsReading> {
  const { engine } = jobs;
  let counters = new Map<string, FailureCounter>();
  const count = async (signal: AbortSignal) => {
    const queues = await examineQueues(engine, signal);
    // The `dead` count includes cancelled jobs, so a `FailureCounter` per queue counts the jobs that really failed.
    const withDead = queues.filter(({ dead }) => dead > 0);
    counters = new Map(withDead.map(({ name }) => [name, counters.get(name) ?? new FailureCounter(engine, name)]));
    const withFailed = async (queue: QueueCounts) => {
      const failed = await counters.get(queue.name)?.count(signal);
      return failed === undefined ? queue : { ...queue, failed };
    };
    return { queues: await countInBatches(queues, signal, withFailed) };
  };
  const read = countInBackground({ functionName: 'jobMetrics', label: 'jobs', engine: engine.name, count }, options);
  return collector<JobsReading>(read, queueMetrics());
}

const perQueue = (read: (queue: QueueCounts) => number | boolean) => (reading: JobsReading) =>
  reading?.queues.map((queue): MetricRow => [queue.name, read(queue)]) ?? [];

function queueMetrics(): Metric<JobsReading>[] {
  return [
    ...countingMetrics('jobs'),
    gauge(
      'quorate_jobs',
      'Jobs by state. Finished ones count while they are kept.',
      ['queue', 'state'],
      (reading) =>
        reading?.queues.flatMap((queue) => STATES.map((state): MetricRow => [queue.name, state, queue[state]])) ?? [],
    ),
    gauge(
      'quorate_jobs_failed',
      'If some dead jobs were cancelled: the rest, up to 1000.',
      ['queue'],
      (reading) =>
        reading?.queues.flatMap(({ name, failed }): MetricRow[] => (failed === undefined ? [] : [[name, failed]])) ??
        [],
    ),
    gauge(
      'quorate_jobs_delayed',
      'Waiting jobs that are not due yet.',
      ['queue'],
      perQueue(({ delayed }) => delayed),
    ),
    gauge(
      'quorate_jobs_oldest_seconds',
      'How long the oldest job that could start has waited.',
      ['queue'],
      perQueue(({ oldestMs }) => oldestMs / 1000),
    ),
    gauge(
      'quorate_jobs_paused',
      'Whether the queue is paused.',
      ['queue'],
      perQueue(({ isPaused }) => isPaused),
    ),
    gauge(
      'quorate_jobs_unattended_seconds',
      'How long due jobs have had no worker.',
      ['queue'],
      perQueue(({ unattendedMs = 0 }) => unattendedMs / 1000),
    ),
    gauge(
      'quorate_jobs_blocked_seconds',
      'The longest wait of a due job behind its key.',
      ['queue'],
      perQueue(({ blockedKey }) => (blockedKey?.waitMs ?? 0) / 1000),
    ),
    gauge(
      'quorate_jobs_failing',
      'Whether attempts keep failing. Absent if not.',
      ['queue'],
      (reading) => reading?.queues.flatMap(({ name, failing }): MetricRow[] => (failing ? [[name, 1]] : [])) ?? [],
    ),
    gauge(
      'quorate_jobs_starved_seconds',
      'The longest wait of a job that keeps being postponed.',
      ['queue'],
      (reading) =>
        reading?.queues.flatMap(({ name, starved }): MetricRow[] => (starved ? [[name, starved.waitMs / 1000]] : [])) ??
        [],
    ),
    gauge(
      'quorate_jobs_schedule_overdue_seconds',
      'How late the most overdue schedule is.',
      ['queue'],
      perQueue(({ overdueSchedule }) => (overdueSchedule?.overdueMs ?? 0) / 1000),
    ),
  ];
}

const OUTCOMES = ['done', 'retried', 'dead', 'lost'] as const;

/**
 * Collects metrics of a worker from `quorate/jobs`. Add the queue's name as a label:
 * `metrics.add(workerMetrics(worker), { queue: 'mail' })`.
 */
export function workerMetrics(worker: Pick<Worker, 'status' | 'durations'>): Collector<WorkerStatus & WorkerDurations> {
  return collector(
    () => ({ ...worker.status(), ...worker.durations() }),
    [
      gauge('quorate_worker_running', 'Handlers that have not returned.', ({ running }) => running),
      counter(
        'quorate_worker_attempts_total',
        'Attempts that ended: done, retried, dead or lost.',
        ['outcome'],
        (status) => OUTCOMES.map((outcome): MetricRow => [outcome, status[outcome]]),
      ),
      histogram(
        'quorate_worker_wait_duration_seconds',
        'How long jobs were due before an attempt began.',
        ({ waitSeconds }) => waitSeconds,
      ),
      histogram('quorate_worker_run_duration_seconds', 'How long attempts took.', ({ runSeconds }) => runSeconds),
    ],
  );
}
