// The journal of an embedded engine of jobs whose process was killed.
import { join } from 'node:path';
import { openJobs } from 'quorate/jobs/node';
import { checkJobs, makeJobs } from './support/jobs.js';
import { keep, temporary } from './support/tools.js';

const open = (directory) =>
  openJobs({ id: 'a', members: { a: '127.0.0.1:4120' }, listen: { host: '127.0.0.1', port: 0 }, directory });

export async function make(folder) {
  const live = temporary();
  const expected = await makeJobs(await open(live));
  keep(live, join(folder, 'a'));
  return expected;
}

export const check = async (folder, expected) => checkJobs(await open(join(folder, 'a')), expected);
