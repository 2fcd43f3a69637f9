/**
 * The embedded engine of `quorate/jobs`: in memory for tests, or as a member or a client on a custom transport. Runs
 * anywhere.
 *
 * @module jobs/embedded
 */
export { memoryJobs } from '../../services/jobs/embedded/memory.ts';
export { openJobsClient, openJobsReplica } from '../../services/jobs/embedded/replica.ts';
export type {
  ClientJobs,
  JobsClientOptions,
  JobsReplicaOptions,
  MemberJobs,
} from '../../services/jobs/embedded/replica.ts';
export type { JobsLimits } from '../../services/jobs/embedded/state.ts';
