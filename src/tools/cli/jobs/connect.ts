import type { Jobs } from '../../../services/jobs/jobs.js';
import { connectJobs } from '../../../services/jobs/node/member.js';
import { connectRedisJobs } from '../../../services/jobs/redis/connect.js';
import { sqlJobs } from '../../../services/jobs/sql/sql-jobs.js';
import type { Engines } from '../engines.js';
import { wrong } from '../shell.js';
import { withGroupOf } from '../store/groups.js';

export const JOB_ENGINES: Engines<Jobs> = {
  kept: 'queues',
  tables: ['quorate_jobs', 'jobs'],
  sql: sqlJobs,
  members: async (options) => connectJobs(await withGroupOf('jobs', options)),
  redis: connectRedisJobs,
  other() {
    throw wrong('--store and QUORATE_STORE must name Redis for jobs, such as redis://HOST; for SQL use --database URL');
  },
};
