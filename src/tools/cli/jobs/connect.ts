import { borrowed } from '../../../io/sql/access.js';
import type { Jobs } from '../../../services/jobs/jobs.js';
import { connectJobs } from '../../../services/jobs/node/member.js';
import { connectRedisJobs } from '../../../services/jobs/redis/connect.js';
import { SqlJobs } from '../../../services/jobs/sql/sql-jobs.js';
import { partOnMembers, partOnServer } from '../app.js';
import type { Engines } from '../engines.js';
import { wrong } from '../shell.js';

export const JOB_ENGINES: Engines<Jobs> = {
  kept: 'queues',
  tables: ['quorate_jobs', 'jobs'],
  sql: (options, schema) => new SqlJobs({ ...borrowed(options.database), schema }, options),
  app: (choice) => partOnServer('jobs', choice),
  members: (options, choice) => partOnMembers('jobs', choice, options, connectJobs),
  redis: connectRedisJobs,
  other() {
    throw wrong('--store and QUORATE_STORE must name Redis for jobs, such as redis://HOST; for SQL use --database URL');
  },
};
