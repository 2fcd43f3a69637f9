/**
 * Job queues and schedules, on any engine. `quorate/jobs/node` needs no server, `quorate/jobs/sql` uses your database,
 * and `quorate/jobs/redis` uses Redis.
 *
 * @module jobs
 */
export { Jobs } from '../services/jobs/jobs.ts';
export type { LinkOptions } from '../services/engine-client/link.ts';
export type { JobsOptions } from '../services/jobs/link.ts';
export type { ListJobsOptions, Queue, SendOptions } from '../services/jobs/queue.ts';
export type { QueueOptions, Retention } from '../services/jobs/rules.ts';
export type { QueueHealth, WaitReason } from '../services/jobs/health.ts';
export type { JobDraft, JobOptions, WithIsoTime } from '../services/jobs/draft.ts';
export type { AddedJob } from '../services/jobs/added-job.ts';
export type { ChangeJobsOptions, CompleteJobOptions } from '../services/jobs/in-transaction.ts';
export type { Job, WorkerJob } from '../services/jobs/run.ts';
export type { Worker } from '../services/jobs/worker.ts';
export type { FailedJob, WorkerDurations, WorkerOptions, WorkerStatus } from '../services/jobs/worker-options.ts';
export type { TracedAdd, TracedAttempt } from '../services/jobs/traced.ts';
export type { QueueCounts } from '../services/jobs/problems.ts';
export type { JobError, JobInfo } from '../services/jobs/values.ts';
export type { ScheduleDefinition, ScheduleRules } from '../services/jobs/schedules/definition.ts';
export type { RunningSchedule, Schedule, ScheduleStatus } from '../services/jobs/schedules/in-queue.ts';
export { openSchedule } from '../services/jobs/schedules/in-store.ts';
export type {
  RunningStoreSchedule,
  StoreSchedule,
  StoreScheduleOptions,
  StoreScheduleStatus,
} from '../services/jobs/schedules/in-store.ts';
export type { SlotHandler, SlotRun, SlotRunOptions } from '../services/jobs/schedules/slot-runs.ts';
export type { ScheduleInfo } from '../services/jobs/schedules/record.ts';
export { FinalError, RetryLaterError } from '../core/waiting/retry-decision.ts';
export type {
  CancelMode,
  ChildOutcome,
  Claim,
  Claimed,
  Exchanged,
  JobCapabilities,
  JobCounts,
  JobEngine,
  JobFields,
  JobLimits,
  JobPage,
  JobRate,
  JobStalls,
  JobState,
  NewJob,
  ScheduleChange,
  Settlement,
  StoredJob,
  StoredSchedule,
  UpsertedJob,
} from '../services/jobs/engine.ts';
