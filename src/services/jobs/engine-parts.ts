/** Types and helpers shared by the built-in engines. */
import type { DriverQuery } from '../../engines/sql/query.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { CancelMode, JobEngine, JobLimits, JobPage, Settlement, StoredJob, UpsertedJob } from './engine.ts';

type Methods = Required<Omit<InternalEngine, 'name' | 'caps'>>;

/** A job that a worker has claimed. */
export type HeldJob = Pick<Settlement, 'id' | 'claim'>;

/** The state of the transaction that completed a job. `gone` means that the job was removed or claimed again. */
export type CompletionState = 'open' | 'committed' | 'rolled-back' | 'gone';

/** An engine with the methods that only built-in engines have. */
export interface InternalEngine extends JobEngine {
  /** Adds jobs in the user's transaction, as `add` does, and applies their `ifWaiting` after the commit. */
  upsertIn?(query: DriverQuery, jobs: readonly UpsertedJob[], options?: CallOptions): Promise<readonly boolean[]>;
  /**
   * Like `cancel`, in the user's transaction.
   *
   * @throws QuorateError with code `conflict`, instead of marking a job for removal
   */
  cancelIn?(
    query: DriverQuery,
    queue: string,
    ids: readonly string[],
    mode: CancelMode,
    options?: CallOptions,
  ): Promise<readonly (boolean | 'marked')[]>;
  /**
   * Applies a `done` settlement in the user's transaction, and returns `true`. Changes nothing if the job is not
   * running under the claim, or was cancelled. An engine that has it must have `completionStates` too.
   */
  completeIn?(
    query: DriverQuery,
    queue: string,
    settlement: Settlement,
    options?: CallOptions,
  ): Promise<boolean | CancelMode>;
  /** Returns what has become of calls of `completeIn`, without waiting for their transactions. */
  completionStates?(
    queue: string,
    jobs: readonly HeldJob[],
    options?: CallOptions,
  ): Promise<readonly CompletionState[]>;
  /** In the user's transaction, removes those of the jobs that have been done for at least `minAgeMs`. */
  freeIdsIn?(
    query: DriverQuery,
    queue: string,
    ids: readonly string[],
    minAgeMs: number,
    options?: CallOptions,
  ): Promise<void>;
  /** Whether the server runs a claim with these limits in parallel with a settlement, if they are separate requests. */
  claimsInParallel?(limits: JobLimits): boolean;
  /** Returns for each job whether it still runs under its claim, and is not cancelled. It writes nothing. */
  stillRunning?(queue: string, jobs: readonly HeldJob[], options?: CallOptions): Promise<readonly boolean[]>;
  /**
   * Like `list` for unfinished jobs, but in the order of an index, so that the cost does not grow with the queue.
   * A job whose due time changes may move between pages. `delayed` jobs are the waiting jobs that are not due yet, the
   * soonest of each priority first.
   */
  browse?(
    queue: string,
    page: { readonly state: 'waiting' | 'delayed' | 'running'; readonly after: string | null; readonly limit: number },
    options?: CallOptions,
  ): Promise<JobPage<StoredJob>>;
  /**
   * Returns whether the whole queue is held back by a pause or by its rate limit. `counts` and `stalls` give the same
   * facts, but this method takes constant time.
   */
  holds?(
    queue: string,
    options?: CallOptions,
  ): Promise<{ readonly now: number; readonly isPaused: boolean; readonly isRateLimited: boolean }>;
}

/** The return type of an engine method. */
export type EngineResult<Name extends keyof Methods> = ReturnType<Methods[Name]>;

/** The paging argument of a listing method. */
export type Page<Name extends 'browse' | 'list' | 'listKey' | 'listSchedules'> = Parameters<Methods[Name]>[1];

/** The due time of a job. For a replacement, `addedAt` is that of the replaced job, and `maxDelayMs` counts from it. */
export function dueAtOf(job: Omit<UpsertedJob, 'ifWaiting'>, now: number, addedAt = now): number {
  return Math.min(Math.max(now + job.delayMs, job.runAt), addedAt + (job.maxDelayMs ?? Infinity));
}

/**
 * How long the retry of a job is postponed when its key has no free slot because `keyConcurrency` was lowered, in
 * milliseconds.
 */
export const KEY_FULL_DELAY_MS = 500;

/** The JSON fragment in a job's `meta` which shows that the user chose the job's id. */
export const OWN_ID_MARKER = '"hasOwnId":true';

/**
 * Whether `upsert` must not deduplicate against this job, because it has already run (its fencing token is above 0) or
 * has a user-chosen id.
 */
export function isExemptFromDedup(token: number, meta = ''): boolean {
  return token > 0 || meta.includes(OWN_ID_MARKER);
}

/**
 * Sentinel values, stored in a running job's `outcome` field to record that its cancellation was requested.
 * The stored row has no field of its own for this.
 */
export const CANCEL_MARKS = { dead: '{"cancelled":"dead"}', removed: '{"cancelled":"removed"}' } as const;

export function cancelMarkOf(outcome: string | null | undefined): CancelMode | undefined {
  return outcome === CANCEL_MARKS.dead ? 'dead' : outcome === CANCEL_MARKS.removed ? 'removed' : undefined;
}
