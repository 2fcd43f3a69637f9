import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe } from 'vitest';
import { openJobs } from '../../../src/entries/jobs/node.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { quiet, testJobsCommands, type JobsCliFixture } from './jobs-command-cases.ts';

async function embedded(): Promise<JobsCliFixture> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-jobs-'));
  const [secret, file, address] = ['s'.repeat(32), join(folder, 'secret'), `127.0.0.1:${(await freePorts(1))[0]}`];
  writeFileSync(file, secret);
  const member = { id: 'a', members: { a: address }, directory: join(folder, 'a'), cluster: 'shop', secret };
  const flags = ['--member', `a=${address}`, '--cluster', 'shop', '--secret-file', file];
  return { jobs: await openJobs({ ...member, ...quiet }), flags, stop: () => rmSync(folder, { recursive: true }) };
}

describe('quorate jobs on the embedded engine', () => testJobsCommands(embedded));
