/**
 * Job queues and schedules, on any engine. `quorate/jobs/node` needs no server, `quorate/jobs/sql` uses your database,
 * and `quorate/jobs/redis` uses Redis.
 *
 * @module jobs
 */
export { Jobs } from '../services/jobs/jobs.js';
export type { LinkOptions } from '../services/engine-client/link.js';
export type { JobsOptions } from '../services/jobs/link.js';
export type { ListJobsOptions, Queue, SendOptions } from '../services/jobs/queue.js';
export type { QueueOptions, Retention } from '../services/jobs/rules.js';
export type { QueueHealth, WaitReason } from '../services/jobs/health.js';
export type { JobDraft, JobOptions, WithIsoTime } from '../services/jobs/draft.js';
export type { AddedJob } from '../services/jobs/added-job.js';
export type { ChangeJobsOptions, CompleteJobOptions } from '../services/jobs/in-transaction.js';
export type { Job, WorkerJob } from '../services/jobs/run.js';
export type { Worker } from '../services/jobs/worker.js';
export type { FailedJob, WorkerDurations, WorkerOptions, WorkerStatus } from '../services/jobs/worker-options.js';
export type { TracedAdd, TracedAttempt } from '../services/jobs/traced.js';
export type { QueueCounts } from '../services/jobs/problems.js';
export type { JobError, JobInfo } from '../services/jobs/values.js';
export type { ScheduleDefinition, ScheduleRules } from '../services/jobs/schedules/definition.js';
export type { RunningSchedule, Schedule, ScheduleStatus } from '../services/jobs/schedules/in-queue.js';
export { openSchedule } from '../services/jobs/schedules/in-store.js';
export type {
  RunningStoreSchedule,
  StoreSchedule,
  StoreScheduleOptions,
  StoreScheduleStatus,
} from '../services/jobs/schedules/in-store.js';
export type { SlotHandler, SlotRun, SlotRunOptions } from '../services/jobs/schedules/slot-runs.js';
export type { ScheduleInfo } from '../services/jobs/schedules/record.js';
export { FinalError, RetryLaterError } from '../base/waiting/retry-decision.js';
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
} from '../services/jobs/engine.js';
