/**
 * The interface that a storage backend implements for job queues. Workers lease jobs with a claim, and then send
 * settlements, which renew the lease or report the result.
 */
import type { Cancel } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { JobCapabilities } from './capabilities.ts';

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
  /**
   * The state that the job had on the engine from which `quorate jobs move` migrates it. Needs the capability
   * `takesHistory`. The job is added in that state; a running job gets an expired lease and the claim id `moved`. With
   * `holdsKey`, the job counts as a started job of its key.
   *
   * @internal
   */
  readonly history?: Pick<
    StoredJob,
    'state' | 'attempts' | 'token' | 'finishedAt' | 'progress' | 'checkpoint' | 'outcome'
  > & {
    readonly holdsKey: boolean;
  };
}

/** A job for {@link JobEngine.upsert}. It has a key and no children. */
export interface UpsertedJob extends NewJob {
  /** What happens to the job that already waits for its first start. */
  readonly ifWaiting: 'replace' | 'keep';
  /** With `replace` and the capability `maxDelay`: the stored job is due at most this long after its `addedAt`. */
  readonly maxDelayMs?: number;
}

/** How a cancelled job ends: as a dead job that records the cancellation, or removed. */
export type CancelMode = 'dead' | 'removed';

/** A job as an engine stores it. */
export interface StoredJob extends JobFields {
  readonly state: JobState;
  /** The number of claims that count as attempts. */
  readonly attempts: number;
  /**
   * 0 at first, and higher after each claim of the job, including those that do not count as attempts. With the
   * capability `keyTokens`, each claim of a job that has a key gives it any safe integer above all earlier tokens of
   * that key.
   */
  readonly token: number;
  /** The number of children that the job was added with. */
  readonly children: number;
  /** Present if the job was added as a child. */
  readonly isChild?: true;
  readonly addedAt: number;
  /** When the job is or was due; `null` while it waits for children. */
  readonly runAt: number | null;
  readonly finishedAt: number | null;
  readonly progress: string | null;
  readonly checkpoint: string | null;
  /** The outcome stored by the last `done`, `retry` or `dead` settlement. */
  readonly outcome: string | null;
  /** Present only while a job that {@link JobEngine.cancel} has marked is still running. */
  readonly cancelled?: CancelMode;
}

/** A worker's request for jobs to run. With a `maxJobs` of 0, it asks only for `nextInMs`. */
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
  /** The queue's `keep.done`, if the user has set it. A full engine must not evict the jobs that it covers. */
  readonly keepDone?: { readonly maxAgeMs: number; readonly maxCount: number };
  /** Whether the user has set `keep.dead`. A full engine then evicts no cancelled jobs. @internal */
  readonly keepsDead?: boolean;
}

/** The engine's answer to a claim. */
export interface Claimed {
  /** The claimed jobs. `wasLost` is `true` if the lease of the job's previous attempt expired. */
  readonly jobs: readonly (StoredJob & { readonly wasLost: boolean })[];
  /**
   * The time until a delay, lease or rate may make another job claimable, in milliseconds. The estimate may be too
   * early. 0 means now, and `null` means never. Return `null` for a paused queue, so that workers return prefetched
   * jobs.
   */
  readonly nextInMs: number | null;
}

/** A worker's report on a job. An omitted `progress`, `checkpoint` or `outcome` keeps its stored value. */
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
  /** With `keepsRunAt`, the job must keep its position in the queue. */
  | { readonly type: 'retry'; readonly delayMs: number; readonly keepsRunAt?: boolean }
  | { readonly type: 'done' | 'dead' }
);

/** The answer of {@link JobEngine.exchange}. */
export interface Exchanged {
  /**
   * For each settlement, whether it was accepted. The job's cancellation mark is returned instead of `true` if the job
   * was cancelled while it ran. A repeat of the settlement that ended such a job may get either boolean.
   */
  readonly answers: readonly (boolean | CancelMode)[];
  /** The answer to the claim; `null` if there was no claim. */
  readonly claimed: Claimed | null;
}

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

/** What holds up a queue, beyond what {@link JobCounts} shows. */
export interface JobStalls {
  /** The engine's time. */
  readonly now: number;
  /** When the earliest lease of a running job ends or ended; `null` if no job is running. */
  readonly firstLeaseEndsAt: number | null;
  /** Whether the bucket of the queue's `rate` is not full. `false` if the engine cannot tell. */
  readonly isRateLimited: boolean;
  /**
   * The key and the `runAt` of the job that has been due longest, among those that wait behind a started job of their
   * key; `null` if there is none. An engine may examine only the first unstarted job of a key, and only 1,000 keys.
   */
  readonly blocked: { readonly key: string; readonly dueAt: number } | null;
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
  /**
   * The time from which {@link JobEngine.dueSchedules} returns the schedule. Each applied change replaces this time,
   * even if the text stays the same. A change without it takes the schedule out of that index.
   */
  readonly dueAt?: number | undefined;
}

export type { JobCapabilities };

/**
 * The storage backend for queues. Retries, timeouts, schedules and results are implemented above it. Test an
 * implementation with `jobEngineCases` from `quorate/testing`.
 *
 * - Each call is atomic and durable, and may be repeated after an error. Temporary errors have the code `unavailable`
 *   or `timeout`.
 * - Times are whole milliseconds since the Unix epoch, by the engine's clock.
 * - Strings are opaque, well-formed and without NUL. Ids and keys have up to 255 bytes, and other strings up to 1 MiB.
 * - A call has up to 1,000 jobs or ids and about 4 MiB, and only a call of `add` may contain the same id twice. A
 *   response is truncated after the first item that brings its size above 2 MiB.
 * - Optional methods serve the features that they name. Leave out a method that the server does not support.
 */
export interface JobEngine {
  /** The engine's name, such as `postgres`. */
  readonly name: string;
  readonly caps: JobCapabilities;
  /**
   * Adds jobs in order, and returns for each whether it is new. A job is dropped if the queue already has its id, in
   * any state. An engine with a size limit removes done jobs of any queue, oldest first, before it refuses a job.
   *
   * @param options - `query` is the user's transaction, in which the jobs are added. With `givesWay`, the engine may
   * throw `conflict` instead of waiting for another transaction that holds the same job id. No job is added then.
   * @throws QuorateError with code `queue-full` if there is no capacity for the jobs. No job is added then.
   */
  add(
    jobs: readonly NewJob[],
    options?: CallOptions & { readonly query?: DriverQuery; readonly givesWay?: boolean },
  ): Promise<readonly boolean[]>;
  /**
   * For the option `ifWaiting`. Adds jobs in order, and returns for each the id of the job that represents it:
   *
   * 1. If the queue has the job's id, nothing changes.
   * 2. Otherwise, if the last unstarted job of its key has neither a parent nor children, that job represents it.
   *    With `keep` it stays unchanged. With `replace` it takes the new input, meta, priority and due time, and loses
   *    any checkpoint. It keeps its id and its position in the key. This does not count toward `maxJobs`.
   * 3. Otherwise the job is added, as by `add`. So it goes behind a job that runs or waits for a retry.
   *
   * A call may have a key several times. Concurrent calls for one key add only one job.
   *
   * @throws QuorateError with code `queue-full`. Nothing changes then.
   */
  upsert?(queue: string, jobs: readonly UpsertedJob[], options?: CallOptions): Promise<readonly string[]>;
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
  /**
   * Does `settle` and then `claim`, in one request and one durable write where it can. The two need not be atomic
   * together. The claim sees the keys and slots that the settlements have freed. Workers prefer this method, even for
   * renewals, since its answers report cancellations.
   */
  exchange?(
    queue: string,
    settlements: readonly Settlement[],
    claim: Claim | null,
    options?: CallOptions,
  ): Promise<Exchanged>;
  /** Returns the job with this id, or `null` if the job does not exist. */
  get(queue: string, id: string, options?: CallOptions): Promise<StoredJob | null>;
  /** Returns the state of each job; `null` for a job that does not exist. */
  states(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly (JobState | null)[]>;
  /**
   * Lists up to `limit` jobs in a state. Finished jobs come newest first, and other jobs in any fixed order. In an
   * engine that has `listKey`, the waiting jobs of each key come in the order of that key.
   */
  list(
    queue: string,
    page: { readonly state: JobState; readonly after: string | null; readonly limit: number },
    options?: CallOptions,
  ): Promise<JobPage<StoredJob>>;
  /**
   * Lists up to `limit` of the unstarted jobs of a key, in the order in which they will start. `started` counts the
   * other unfinished jobs of the key, which run or wait for a retry. The cost must not grow with the backlog.
   */
  listKey?(
    queue: string,
    page: { readonly key: string; readonly after: string | null; readonly limit: number },
    options?: CallOptions,
  ): Promise<JobPage<StoredJob> & { readonly started: number }>;
  /**
   * Returns the latest outcome of each child of a started job, in the order in which the children were given, from the
   * index `from`.
   */
  childOutcomes(queue: string, id: string, from: number, options?: CallOptions): Promise<readonly ChildOutcome[]>;
  /** Counts the jobs of a queue, given its `keyConcurrency`. All counts are 0 for a queue that was never used. */
  counts(queue: string, options?: CallOptions & { readonly keyConcurrency?: number | undefined }): Promise<JobCounts>;
  /** For `Queue.health`. Reports what holds up a queue. It may cost as much as `counts`. */
  stalls?(queue: string, options?: CallOptions): Promise<JobStalls>;
  /**
   * Returns the sorted names of the queues, up to the first 1,000. A queue may be left out only if it has no jobs and
   * no schedules, and is not paused.
   */
  queues(options?: CallOptions): Promise<readonly string[]>;
  /** For `quorate jobs move`. From now on, each start of a job with a key gets a token above `floor`, in all queues. */
  raiseTokens?(floor: number, options?: CallOptions): Promise<void>;
  /** Pauses or resumes a queue. Claims on a paused queue return no jobs. */
  setPaused(queue: string, isPaused: boolean, options?: CallOptions): Promise<void>;
  /**
   * Requeues dead jobs with their attempts reset. Each job goes behind the other jobs of its key, in the order of
   * `ids`. Returns for each id whether the job was dead. A cancelled parent still waits for its unfinished children.
   */
  retry(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]>;
  /**
   * Makes waiting jobs due now, if their `runAt` is later. Their keys, children and limits still apply. Returns for
   * each id whether the job is waiting.
   */
  runNow?(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]>;
  /**
   * Ends jobs without freeing the key of a handler that still runs. An engine that has it must have `exchange` too.
   *
   * | The job is | Mode `dead` | Mode `removed` |
   * | --- | --- | --- |
   * | missing | `false` | `false` |
   * | finished | unchanged: `false` | removed: `true` |
   * | waiting | dead: `true` | removed: `true` |
   * | running, without a key | `marked` | removed: `true` |
   * | running, with a key | `marked` | `marked` |
   *
   * A marked job stays running. Its lease can be renewed, and after the lease a claim returns the job with its mark.
   * Any other settlement ends it as the mark says, except that `done` wins over the mark `dead`. The mark `removed`
   * replaces the mark `dead`, but not the reverse. A mark may overwrite the job's outcome, and ends with the job.
   *
   * A job that dies in this way gets the outcome
   * `{"error":{"name":"QuorateError","message":"the job was cancelled","code":"cancelled"}}`.
   */
  cancel?(
    queue: string,
    ids: readonly string[],
    mode: CancelMode,
    options?: CallOptions,
  ): Promise<readonly (boolean | 'marked')[]>;
  /** Removes jobs in any state, but not their children. Returns for each id whether the job existed. */
  remove(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]>;
  /**
   * Removes up to 1,000 of the oldest finished jobs: those older than `maxAgeMs` or beyond the newest `maxCount`.
   * Returns their number.
   */
  sweep(
    queue: string,
    rule: { readonly state: 'done' | 'dead'; readonly maxAgeMs: number; readonly maxCount: number },
    options?: CallOptions & {
      /** Receives how many of the removed jobs were cancelled ones. @internal */
      readonly onCancelled?: (count: number) => void;
    },
  ): Promise<number>;
  /**
   * Returns the engine's time and the schedule with this name, or all schedules if the name is `null`. A queue has up
   * to 1,000 schedules of up to 2 KiB each, or up to 100,000 in an engine that has `listSchedules`.
   */
  schedules(
    queue: string,
    name: string | null,
    options?: CallOptions,
  ): Promise<{ readonly now: number; readonly schedules: readonly StoredSchedule[] }>;
  /**
   * Lists up to `limit` schedules whose names come after `after`, in the byte order of their names. An empty page is
   * the end. With a `limit` of 0, `count` is the number of all schedules of the queue; otherwise it may be 0.
   */
  listSchedules?(
    queue: string,
    page: { readonly after: string | null; readonly limit: number },
    options?: CallOptions,
  ): Promise<{ readonly now: number; readonly schedules: readonly StoredSchedule[]; readonly count: number }>;
  /**
   * Returns up to `limit` schedules whose `dueAt` has come, earliest first. `nextAt` is the earliest `dueAt` among the
   * others, or `null`. The cost must not grow with the number of schedules. An engine that has it must have
   * `listSchedules` too.
   */
  dueSchedules?(
    queue: string,
    limit: number,
    options?: CallOptions,
  ): Promise<{ readonly now: number; readonly schedules: readonly StoredSchedule[]; readonly nextAt: number | null }>;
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
  /**
   * Like `watch`, for the optional features. Topic `cancelled`: a running job was marked or removed. Topic `schedules`:
   * the earliest `dueAt` may have become earlier.
   */
  watchControl?(queue: string, topic: 'cancelled' | 'schedules', wake: () => void): Cancel;
  /** Closes the resources that the engine opened. Later calls reject with code `closed`. Closing twice is harmless. */
  close(): Promise<void>;
}

/** The maximum number of jobs in one engine call. */
export const MAX_BATCH = 1000;
/** The maximum size of one payload, such as an input or a result. */
export const MAX_TEXT_BYTES = 1024 ** 2;
/** The maximum total size of the payloads in one call. */
export const MAX_CALL_BYTES = 4 * MAX_TEXT_BYTES;
/** The size beyond which an engine adds no more jobs to a response. */
export const MAX_RESPONSE_BYTES = 2 * MAX_TEXT_BYTES;

/** The outcome of a job that is dead because it was cancelled. */
export const CANCELLED_OUTCOME =
  '{"error":{"name":"QuorateError","message":"the job was cancelled","code":"cancelled"}}';

/** The error for an `add` that exceeds `maxJobs`. */
export function queueFull(queue: string, maxJobs: number): QuorateError {
  const remedy = 'add workers, try again later, or raise maxJobs';
  return new QuorateError('queue-full', `the queue ${queue} may have ${maxJobs} unfinished jobs; ${remedy}`);
}
