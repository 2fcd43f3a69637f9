/** What the built-in engines share. */
import type { CancelMode, JobEngine, UpsertedJob } from './engine.js';

type Methods = Required<Omit<JobEngine, 'name' | 'caps'>>;

/** What a method of an engine returns. */
export type Answer<Name extends keyof Methods> = ReturnType<Methods[Name]>;

/** The page that a listing method is asked for. */
export type Page<Name extends 'list' | 'listKey' | 'listSchedules'> = Parameters<Methods[Name]>[1];

/** When a new job is due, or the job from `addedAt` that it replaces. */
export function dueAtOf(job: Omit<UpsertedJob, 'ifWaiting'>, now: number, addedAt = now): number {
  return Math.min(Math.max(now + job.delayMs, job.runAt), addedAt + (job.maxDelayMs ?? Infinity));
}

/** How long a started job is postponed when a lowered `keyConcurrency` leaves it no slot, in milliseconds. */
export const CROWDED_MS = 500;

/** How `Meta.hasOwnId` appears in a job's `meta`. */
export const OWN_ID = '"hasOwnId":true';

/** Whether a job has ever run or has an id from the user, so that `upsert` must not take it for a duplicate. */
export function isDistinct(token: number, meta = ''): boolean {
  return token > 0 || meta.includes(OWN_ID);
}

/** The outcomes that mark a running job as cancelled. The rows of version 0.2 have no field for that. */
export const MARKS = { dead: '{"cancelled":"dead"}', removed: '{"cancelled":"removed"}' } as const;

export function markIn(outcome: string | null | undefined): CancelMode | undefined {
  return outcome === MARKS.dead ? 'dead' : outcome === MARKS.removed ? 'removed' : undefined;
}
