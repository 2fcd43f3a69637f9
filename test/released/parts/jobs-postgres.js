// A dump of PostgreSQL with the tables of jobs.
import { connectPostgresJobs } from 'quorate/jobs/sql';
import { checkJobs, makeJobs } from './support/jobs.js';
import { startPostgres } from './support/postgres.js';

export async function make(folder) {
  const { url, dump } = await startPostgres();
  const expected = await makeJobs(await connectPostgresJobs({ url }));
  dump(folder);
  return expected;
}

export async function check(folder, expected) {
  const { url, load } = await startPostgres();
  await load(folder);
  await checkJobs(await connectPostgresJobs({ url }), expected);
}
