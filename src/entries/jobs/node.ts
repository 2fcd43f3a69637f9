/**
 * Job queues that need no server, on Node.js: a member with `openJobs`, a client with `connectJobs`. `stopOnSignals`
 * closes queues of any engine for a graceful shutdown.
 *
 * @module jobs/node
 */
export { connectJobs, openJobs } from '../../services/jobs/node/member.ts';
export type { ConnectJobsOptions, OpenJobsOptions } from '../../services/jobs/node/member.ts';
export { stopOnSignals } from '../../core/waiting/shutdown.ts';
