import { QuorateError } from '../../../base/core/errors.js';
import { withLimit } from '../../../base/waiting/index.js';
import { hasTable } from '../../../io/sql/create.js';
import type { Database } from '../../../io/sql/database.js';
import type { Query } from '../../../io/sql/query.js';
import type { Jobs } from '../../../services/jobs/jobs.js';
import { connectJobs } from '../../../services/jobs/node/member.js';
import { connectRedisJobs } from '../../../services/jobs/redis/connect.js';
import { sqlJobs } from '../../../services/jobs/sql/sql-jobs.js';
import { wrong } from '../shell.js';
import type { StoreChoice } from '../store/choice.js';
import { connectionOf, given } from '../store/connect.js';
import { driverUrl, readStoreUrl } from '../store/url.js';
import { openDatabase } from '../transactions/load.js';
import type { JobsPlace } from './arguments.js';

/** Several elections, and less than the patience of a person. */
const OPTIONS = { timeoutMs: 10_000 };

/** Shorter, so that the error says why the members do not answer. */
const CALL_MS = 4000;

/** Opens the queues that a call names, for one command. @throws UsageError */
export async function withJobs(at: JobsPlace, use: (jobs: Jobs) => Promise<void>): Promise<void> {
  if (!('database' in at)) {
    await using jobs = await connect(at);
    return await use(jobs);
  }
  const { database, close } = await openDatabase(at.database);
  try {
    const { prefix = 'quorate_jobs' } = at;
    await using jobs = sqlJobs({ database, prefix, ...OPTIONS });
    await requireTables(database, prefix);
    await use(jobs);
  } finally {
    await close();
  }
}

/** The engine would create them, also for a misspelt prefix. */
async function requireTables(database: Database, prefix: string): Promise<void> {
  const limit = { clock: database.clock, what: 'the database', ...OPTIONS };
  const look = (query: Query): Promise<boolean> => hasTable(database.dialect, query, `${prefix}_jobs`);
  if (await withLimit(limit, () => database.connection(look))) return;
  const remedy = 'name the prefix of your queues with --prefix, or start your program once';
  throw new QuorateError('missing-table', `the database has no table ${prefix}_jobs; ${remedy}`);
}

async function connect(choice: StoreChoice): Promise<Jobs> {
  if (choice.url === null) return connectJobs({ ...(await connectionOf(choice)), ...OPTIONS, callTimeoutMs: CALL_MS });
  if (!/^rediss?(\+sentinel|\+cluster)?:/.test(choice.url))
    throw wrong('--store and QUORATE_STORE must name Redis for jobs, such as redis://HOST; for SQL use --database URL');
  const url = await readStoreUrl(choice.url, ['prefix']);
  const settings = given({ tls: url.tls, prefix: url.parameters['prefix'] });
  return connectRedisJobs({ url: driverUrl(url), ...settings, ...OPTIONS });
}
