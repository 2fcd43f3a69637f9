import type { Cancel } from '../../base/core/clock.js';
import { QuorateError } from '../../base/core/errors.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import type { DriverQuery } from '../../io/sql/query.js';

/**
 * The state of a job. `waiting` includes jobs that are delayed, behind an earlier job of their key, or waiting for a
 * retry or for children.
 */
export type JobState = 'waiting' | 'running' | 'done' | 'dead';

/**
 * A rate limit: a burst of at most `limit` starts, then `limit` starts per `windowMs`. Uses GCRA, like `RateLimiter`.
 */
export interface JobRate {
  readonly limit: number;
  readonly windowMs: number;
}

/**
 * Limits that apply across all workers of a queue. Each attempt counts as a start. Rates with different `windowMs` are
 * counted separately.
 */
export interface JobLimits {
  /** The maximum number of jobs that run at once, across all workers. @defaultValue no limit */
  readonly concurrency?: number;
  /** The rate limit on job starts for the whole queue. @defaultValue none */
  readonly rate?: JobRate;
  /**
   * The maximum number of jobs with the same key that have started and not finished. They start in the order in which
   * they were added.
   *
   * @defaultValue 1
   */
  readonly keyConcurrency?: number;
  /** The rate limit on job starts for each key. @defaultValue none */
  readonly keyRate?: JobRate;
}

/** The fields of a job that never change after it is added. */
export interface JobFields {
  readonly queue: string;
  /** The job's id, unique in its queue. */
  readonly id: string;
  readonly key: string | null;
  /** The job's priority, from -1000 to 1000. A job with a higher priority starts first. */
  readonly priority: number;
  readonly input: string;
  /** Metadata of the layer above the engine, such as a trace. Often empty. */
  readonly meta: string;
}

/** A job to add. */
export interface NewJob extends JobFields {
  /** The job is due after this many milliseconds, but not before `runAt`. */
  readonly delayMs: number;
  readonly runAt: number;
  /** The maximum number of unfinished jobs that the queue may have, including this one. */
  readonly maxJobs: number;
  /**
   * The child jobs. They are added before this job, and only if this job is added. Their ids have never been used. This
   * job has no delay of its own, and is due when every child has finished or was removed. `group` is also an unused id:
   * it distinguishes this job from a later one with the same id.
   */
  readonly children: { readonly group: string; readonly jobs: readonly NewJob[] } | null;
}

/** A job as an engine stores it. */
export interface StoredJob extends JobFields {
  readonly state: JobState;
  /** The number of claims that count as attempts. */
  readonly attempts: number;
  /** The number of all claims of the job, including those that do not count as attempts. */
  readonly token: number;
  /** The number of children that the job was added with. */
  readonly children: number;
  readonly addedAt: number;
  /** When the job is or was due; `null` while it waits for children. */
  readonly runAt: number | null;
  readonly finishedAt: number | null;
  readonly progress: string | null;
  readonly checkpoint: string | null;
  /** The outcome stored by the last `done`, `retry` or `dead` settlement. */
  readonly outcome: string | null;
}

/** A worker's request for jobs to run. */
export interface Claim {
  /** The id of the claim, new for each claim. Settlements refer to the claim by this id. */
  readonly id: string;
  /**
   * Whether this repeats a claim whose answer may have been lost. If jobs are running under that claim, the engine
   * returns only those, with a new lease, and does not count them again.
   */
  readonly isRepeat: boolean;
  readonly maxJobs: number;
  readonly ttlMs: number;
  readonly limits: JobLimits;
}

/** The engine's answer to a claim. */
export interface Claimed {
  /** The claimed jobs. `wasLost` is `true` if the lease of the job's previous attempt expired. */
  readonly jobs: readonly (StoredJob & { readonly wasLost: boolean })[];
  /**
   * The time until a delay, lease or rate may make another job claimable, in milliseconds. The estimate may be too
   * early. 0 means now, and `null` means never.
   */
  readonly nextInMs: number | null;
}

/** A worker's report on a job. Omitted strings keep their stored values. */
export type Settlement = {
  readonly id: string;
  /** The id of the claim that gave it the job. */
  readonly claim: string;
  readonly progress?: string;
  readonly checkpoint?: string;
  readonly outcome?: string;
  /** Whether to subtract this claim from `attempts`, because the handler had no fair chance to finish. */
  readonly isUncounted?: boolean;
} & (
  | { readonly type: 'renew'; readonly ttlMs: number }
  | { readonly type: 'retry'; readonly delayMs: number }
  | { readonly type: 'done' | 'dead' }
);

/** How a child job ended. The parent job keeps the outcomes of its children until the parent is removed. */
export interface ChildOutcome {
  readonly state: 'done' | 'dead' | 'removed';
  readonly outcome: string | null;
}

/** How many jobs a queue has. */
export interface JobCounts extends Readonly<Record<JobState, number>> {
  /** How many waiting jobs are not yet due. Counts only jobs that have no key or are next for their key. */
  readonly delayed: number;
  /** How long the oldest job that is ready to start has been ready, in milliseconds; 0 if no job is ready. */
  readonly oldestMs: number;
  readonly isPaused: boolean;
}

/** One page of a list of jobs. */
export interface JobPage<Job> {
  readonly jobs: readonly Job[];
  /** The cursor to pass as `after` for the next page; `null` on the last page. */
  readonly next: string | null;
}

/** A schedule as an engine stores it. */
export interface StoredSchedule {
  readonly name: string;
  readonly text: string;
}

/**
 * A change that sets a schedule only if its stored string still equals `expected`. `null` stands for a missing
 * schedule.
 */
export interface ScheduleChange {
  readonly name: string;
  readonly expected: string | null;
  readonly text: string | null;
  /** Jobs to add in the same atomic step, as `add` does. */
  readonly jobs: readonly NewJob[];
}

/** The guarantees and features of an engine. */
export interface JobCapabilities {
  /** Whether `watch` reports changes by other processes. Otherwise workers poll. */
  readonly wakes: boolean;
  /** Whether `add` accepts the option `query`, which adds jobs inside the caller's transaction. */
  readonly transactions: boolean;
  /** Whether the limit `maxJobs` is kept exactly, even when several processes add at once. */
  readonly exactMaxJobs: boolean;
}

/**
 * The storage backend for queues. Retries, time limits, schedules and results are implemented above it. Test an
 * implementation with `jobEngineCases` of `quorate/testing`.
 *
 * - Each call is atomic and durable, and may be repeated after an error. Temporary errors have the code `unavailable`
 *   or `timeout`.
 * - Times are whole milliseconds since the Unix epoch, by the clock of the engine.
 * - Strings are opaque, well-formed and without NUL. Ids and keys have up to 255 bytes, and other strings up to 1 MiB.
 * - A call has up to 1,000 jobs or ids and about 4 MiB, and only a call of `add` may contain the same id twice. An
 *   answer is cut off after the first item that brings its size above 2 MiB.
 */
export interface JobEngine {
  /** The engine's name, such as `postgres`. */
  readonly name: string;
  readonly caps: JobCapabilities;
  /**
   * Adds jobs in order, and returns for each whether it is new. A job is dropped if the queue already has its id, in
   * any state.
   *
   * @param options - `query` is the user's transaction, in which the jobs are added. With `givesWay`, the engine may
   * throw `conflict` instead of waiting for another transaction that holds the same job id. No job is added then.
   * @throws QuorateError with code `queue-full` if there is no room for the jobs. No job is added then.
   */
  add(
    jobs: readonly NewJob[],
    options?: CallOptions & { readonly query?: DriverQuery; readonly givesWay?: boolean },
  ): Promise<readonly boolean[]>;
  /**
   * Starts jobs that can start now, and does not wait for more. Jobs whose lease has expired come first. Due jobs
   * follow, ordered by priority and then by how long they have been ready to start. A paused queue returns no jobs.
   *
   * Among the unstarted jobs of one key, only the one that was added first can start, and only while fewer than
   * `keyConcurrency` jobs of that key have started and not finished. So a job that is delayed or waits for a retry
   * blocks later jobs of its key, but a dead job does not. The cost must not grow with the backlog.
   *
   * If an earlier claim postponed a job under a different rate, the job waits at most `windowMs / limit` of the current
   * rate.
   */
  claim(queue: string, claim: Claim, options?: CallOptions): Promise<Claimed>;
  /**
   * Applies each settlement whose job is still running under its claim, even if the lease has expired. Returns for each
   * whether it was accepted. A repeated `retry`, `done` or `dead` changes nothing, and counts as accepted until the job
   * is claimed, retried or removed.
   */
  settle(queue: string, settlements: readonly Settlement[], options?: CallOptions): Promise<readonly boolean[]>;
  /** Returns the job with this id, or `null` if the job does not exist. */
  get(queue: string, id: string, options?: CallOptions): Promise<StoredJob | null>;
  /** Returns the state of each job; `null` for a job that does not exist. */
  states(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly (JobState | null)[]>;
  /** Lists up to `limit` jobs in a state. Finished jobs come newest first, and other jobs in any fixed order. */
  list(
    queue: string,
    page: { readonly state: JobState; readonly after: string | null; readonly limit: number },
    options?: CallOptions,
  ): Promise<JobPage<StoredJob>>;
  /**
   * Returns the latest outcome of each child of a started job, in the order in which the children were given, from the
   * index `from`.
   */
  childOutcomes(queue: string, id: string, from: number, options?: CallOptions): Promise<readonly ChildOutcome[]>;
  /** Counts the jobs of a queue. All counts are 0 for a queue that was never used. */
  counts(queue: string, options?: CallOptions): Promise<JobCounts>;
  /**
   * Returns the sorted names of the queues, up to the first 1,000. A queue may be left out only if it has no jobs and
   * no schedules, and is not paused.
   */
  queues(options?: CallOptions): Promise<readonly string[]>;
  /** Pauses or resumes a queue. Claims on a paused queue return no jobs. */
  setPaused(queue: string, isPaused: boolean, options?: CallOptions): Promise<void>;
  /**
   * Requeues dead jobs with their attempts reset. Each job goes behind the other jobs of its key, in the order of
   * `ids`. Returns for each id whether the job was dead.
   */
  retry(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]>;
  /** Removes jobs in any state, but not their children. Returns for each id whether the job existed. */
  remove(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]>;
  /**
   * Removes up to 1,000 of the oldest finished jobs: those older than `maxAgeMs` or beyond the newest `maxCount`.
   * Returns their number.
   */
  sweep(
    queue: string,
    rule: { readonly state: 'done' | 'dead'; readonly maxAgeMs: number; readonly maxCount: number },
    options?: CallOptions,
  ): Promise<number>;
  /**
   * Returns the engine's time and the schedule with this name, or all schedules if the name is `null`. A queue has up
   * to 1,000 schedules of up to 2 KiB each.
   */
  schedules(
    queue: string,
    name: string | null,
    options?: CallOptions,
  ): Promise<{ readonly now: number; readonly schedules: readonly StoredSchedule[] }>;
  /**
   * Applies the change if the stored schedule equals the change's `expected`. Returns whether the change was applied.
   *
   * @throws QuorateError with code `queue-full`
   */
  changeSchedule(queue: string, change: ScheduleChange, options?: CallOptions): Promise<boolean>;
  /**
   * Calls `wake` after a relevant change. Topic `ready`: a job may have become claimable, or `nextInMs` may have become
   * shorter. Topic `finished`: a job finished or was removed. Also calls `wake` whenever it may have missed a change,
   * such as at the start. Extra calls are allowed.
   */
  watch(queue: string, topic: 'ready' | 'finished', wake: () => void): Cancel;
  /** Closes the resources that the engine opened. Later calls reject with code `closed`. Closing twice is harmless. */
  close(): Promise<void>;
}

/** The limits of {@link JobEngine}. */
export const MAX_BATCH = 1000;
export const MAX_TEXT_BYTES = 1024 ** 2;
export const MAX_CALL_BYTES = 4 * MAX_TEXT_BYTES;
export const MAX_ANSWER_BYTES = 2 * MAX_TEXT_BYTES;

/** What engines throw for an `add` beyond `maxJobs`. */
export function queueFull(queue: string, maxJobs: number): QuorateError {
  const remedy = 'add workers, try again later, or raise maxJobs';
  return new QuorateError('queue-full', `the queue ${queue} may have ${maxJobs} unfinished jobs; ${remedy}`);
}
