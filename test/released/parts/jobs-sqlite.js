// A file of SQLite with the tables of jobs.
import { join } from 'node:path';
import Sqlite from 'libsql';
import { sqlJobs } from 'quorate/jobs/sql';
import { sqliteDatabase } from 'quorate/sql';
import { checkJobs, makeJobs } from './support/jobs.js';
import { temporary } from './support/tools.js';

export async function make(folder) {
  const database = sqliteDatabase(new Sqlite(join(temporary(), 'live.db')));
  const expected = await makeJobs(sqlJobs({ database }));
  await database.connection((query) => query('VACUUM INTO ?', [join(folder, 'jobs.sqlite')]));
  return expected;
}

export const check = (folder, expected) =>
  checkJobs(sqlJobs({ database: sqliteDatabase(new Sqlite(join(folder, 'jobs.sqlite'))) }), expected);
