import { borrowConnections } from '../../../engines/sql/table-access.ts';
import type { Jobs } from '../../../services/jobs/jobs.ts';
import { connectJobs } from '../../../services/jobs/node/member.ts';
import { connectRedisJobs } from '../../../services/jobs/redis/connect.ts';
import { SqlJobs } from '../../../services/jobs/sql/sql-jobs.ts';
import { openMemberPart, openServerPart } from '../app.ts';
import type { EngineOpeners } from '../engines.ts';
import { usageError } from '../shell.ts';

/** How the `quorate jobs` command connects to each kind of engine. */
export const JOB_ENGINES: EngineOpeners<Jobs> = {
  noun: 'queues',
  tables: ['quorate_jobs', 'jobs'],
  sql: (options, schema) => new SqlJobs({ ...borrowConnections(options.database), schema }, options),
  app: (choice) => openServerPart('jobs', choice),
  members: (options, choice) => openMemberPart('jobs', choice, options, connectJobs),
  redis: connectRedisJobs,
  other() {
    throw usageError(
      '--store and QUORATE_STORE must name Redis for jobs, such as redis://HOST; for SQL use --database URL',
    );
  },
};
