import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { reporter, type ReportOptions } from '../../../base/core/report.js';
import { checkClock } from '../../../base/core/system.js';
import { checkSignal, pauseInBackground, withLimit } from '../../../base/waiting/index.js';
import type { Jobs } from '../../../services/jobs/jobs.js';
import { countQueues, type QueueCounts } from '../../../services/jobs/operate.js';
import type { Worker, WorkerDurations, WorkerStatus } from '../../../services/jobs/worker.js';
import { counter, gauge, histogram, type Metric, type MetricRow } from '../metric.js';
import { collector, type Collector } from '../metrics.js';

/** Options of {@link jobMetrics}. `onError` and `log` get the reason when the jobs cannot be counted. */
export interface JobMetricsOptions extends ReportOptions {
  /** The pause between two counts, in milliseconds. @defaultValue 10000 */
  readonly everyMs?: number;
  /** Ends the counting. @defaultValue it ends when the `Jobs` is closed */
  readonly signal?: AbortSignal;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** The last counts of all queues; `null` while there are none that can be trusted. */
export type JobsReading = { readonly queues: readonly QueueCounts[]; readonly ageMs: number } | null;

/** How long the engine has for counting all queues. */
const COUNT_WITHIN_MS = 20_000;

const STATES = ['waiting', 'running', 'done', 'dead'] as const;

/**
 * The queues of a `Jobs`. A scrape cannot wait for an engine, so this counts in the background, at once and then each `everyMs`. While that
 * fails, the counts are left out and `quorate_jobs_up` is 0. All processes see the same queues, so one or two of them are enough.
 *
 * @throws InvalidOptionError
 */
export function jobMetrics(jobs: Pick<Jobs, 'engine'>, options: JobMetricsOptions = {}): Collector<JobsReading> {
  checkOptionKeys('jobMetrics', checkOptions('options', options), 'everyMs signal clock onError log');
  const engine = checkOptions('jobs.engine', checkOptions('jobs', jobs, 'a Jobs').engine, 'that of a Jobs');
  const everyMs = checkNumber('everyMs', options.everyMs ?? 10_000, { min: 1, integer: false });
  const [clock, signal] = [checkClock(options.clock), checkSignal(options.signal)];
  const report = reporter(options, `the jobs on ${engine.name} cannot be counted, and their metrics are missing`);
  const limit = { clock, signal, what: engine.name, timeoutMs: COUNT_WITHIN_MS, letsProcessEnd: true };
  let last: { readonly queues: readonly QueueCounts[]; readonly at: number } | null = null;
  const keepCounting = async (): Promise<void> => {
    for (;;) {
      try {
        last = { at: clock.now(), queues: await withLimit(limit, (signal) => countQueues(engine, signal)) };
      } catch (error) {
        if (signal?.aborted === true || isQuorateError(error, 'closed')) throw error;
        last = null;
        report(error);
      }
      await pauseInBackground(clock, everyMs, signal);
    }
  };
  keepCounting().catch(() => (last = null));
  const read = (): JobsReading => {
    const ageMs = last === null ? Infinity : clock.now() - last.at;
    return ageMs > everyMs + 2 * COUNT_WITHIN_MS ? null : { queues: last!.queues, ageMs }; // older only after a freeze
  };
  return collector(read, queueMetrics());
}

function queueMetrics(): Metric<JobsReading>[] {
  const each = (read: (queue: QueueCounts) => number | boolean) => (reading: JobsReading) =>
    reading?.queues.map((queue): MetricRow => [queue.name, read(queue)]) ?? [];
  return [
    gauge('quorate_jobs_up', 'Whether the jobs could be counted.', (reading) => reading !== null),
    gauge(
      'quorate_jobs_counts_age_seconds',
      'How long ago they were counted.',
      (reading) => reading && reading.ageMs / 1000,
    ),
    gauge(
      'quorate_jobs',
      'Jobs by state. Finished ones count while they are kept.',
      ['queue', 'state'],
      (reading) =>
        reading?.queues.flatMap((queue) => STATES.map((state): MetricRow => [queue.name, state, queue[state]])) ?? [],
    ),
    gauge(
      'quorate_jobs_delayed',
      'Waiting jobs that wait for a time.',
      ['queue'],
      each(({ delayed }) => delayed),
    ),
    gauge(
      'quorate_jobs_oldest_seconds',
      'How long the oldest job that could start has waited.',
      ['queue'],
      each(({ oldestMs }) => oldestMs / 1000),
    ),
    gauge(
      'quorate_jobs_paused',
      'Whether the queue is paused.',
      ['queue'],
      each(({ isPaused }) => isPaused),
    ),
  ];
}

const OUTCOMES = ['done', 'retried', 'dead', 'lost'] as const;

/** A worker of `quorate/jobs`. Add it with its queue: `metrics.add(workerMetrics(worker), { queue: 'mail' })`. */
export function workerMetrics(worker: Pick<Worker, 'status' | 'durations'>): Collector<WorkerStatus & WorkerDurations> {
  return collector(
    () => ({ ...worker.status(), ...worker.durations() }),
    [
      gauge('quorate_worker_running', 'Handlers that have not returned.', ({ running }) => running),
      counter(
        'quorate_worker_attempts_total',
        'Attempts that ended: done, retried, dead or lost.',
        ['outcome'],
        (all) => OUTCOMES.map((outcome): MetricRow => [outcome, all[outcome]]),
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
