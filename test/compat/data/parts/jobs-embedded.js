// The journal of a killed embedded job engine: a snapshot followed by log entries.
import { join } from 'node:path';
import { openJobs } from 'quorate/jobs/node';
import { checkJobs, makeJobs } from './support/jobs.js';
import { keep, temporary } from './support/tools.js';

const open = (directory) =>
  openJobs({ id: 'a', members: { a: '127.0.0.1:4120' }, listen: { host: '127.0.0.1', port: 0 }, directory });

export async function make(folder) {
  const live = temporary();
  const jobs = await open(live);
  const expected = await makeJobs(jobs, () => jobs.member.node.snapshot());
  keep(live, join(folder, 'a'));
  return expected;
}

export const check = async (folder, expected) => checkJobs(await open(join(folder, 'a')), expected);
