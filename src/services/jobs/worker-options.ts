/** The options of a worker, and what it reports. */
import type { HistogramStatus } from '../../core/histogram.ts';
import type { LogOptions } from '../../core/report.ts';

/** The job that a failure belongs to. */
export interface FailedJob {
  readonly queue: string;
  readonly id: string;
  readonly attempt: number;
  /** Whether the job is now dead, and gets no more attempts. */
  readonly isDead: boolean;
}

/** Options of {@link Queue.work}. */
export interface WorkerOptions extends LogOptions {
  /** How many jobs this worker runs at once. @defaultValue 1 */
  readonly concurrency?: number;
  /**
   * The most jobs to claim ahead, for handlers that are faster than a request to the engine. These jobs hold their
   * leases and keys, and the queue lists them as running. A job that has not started within 200 ms returns to its place
   * in the queue, but a crash costs it an attempt. Nothing is claimed ahead under a `concurrency`, `rate` or `keyRate`
   * in the queue's `limits`. Under a `keyConcurrency` above 1, jobs with a key stay, to keep their order.
   *
   * After `pause`, `clear` or `cancel` in another process, a prefetched job may still start within those 200 ms. Under
   * a `keyConcurrency` above 1, `pause` before you `clear` or `cancel`. A debounce counts a prefetched job as started.
   *
   * @defaultValue 0
   */
  readonly prefetch?: number;
  /**
   * The lease, in milliseconds: how long a job stays with a worker that died. The lease is renewed for as long as the
   * handler runs.
   *
   * @defaultValue 15000
   */
  readonly ttlMs?: number;
  /**
   * How long `close` lets running jobs finish, in milliseconds. After that time they are aborted and returned to the
   * queue.
   *
   * @defaultValue 8000
   */
  readonly drainMs?: number;
  /**
   * Called with the error and the job for each failed attempt. It is called without a job for an error of the engine,
   * and for a handler that ignores its signal and holds up other jobs.
   *
   * @defaultValue the `onError` option of `Jobs`, unless this worker has its own `log`
   */
  readonly onError?: ((error: unknown, job?: FailedJob) => void) | undefined;
}

/** A worker's current activity, and its counters since it started. */
export interface WorkerStatus {
  readonly state: 'working' | 'draining' | 'closed';
  /** The number of handlers that are running. */
  readonly running: number;
  readonly done: number;
  /** The number of attempts that failed and led to a retry. */
  readonly retried: number;
  readonly dead: number;
  /** The number of attempts whose outcome was refused, because another worker had the job or the job was removed. */
  readonly lost: number;
}

/** Histograms of how long a worker's attempts waited and ran, since the worker started. */
export interface WorkerDurations {
  /**
   * How long attempts waited: from when the job was due, by the engine's clock, to its start, by this process's clock.
   */
  readonly waitSeconds: HistogramStatus;
  readonly runSeconds: HistogramStatus;
}
