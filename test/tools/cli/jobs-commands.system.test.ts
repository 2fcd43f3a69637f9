import { describe, expect, it } from 'vitest';
import { connectRedisJobs } from '../../../src/entries/jobs/redis.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { budget } from '../../support/budget.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { availableDialects, startDatabase } from '../../services/transaction/databases.ts';
import { quiet, testJobsCommands, type JobsCliFixture } from './jobs-command-cases.ts';
import { Operator } from './operator.ts';

async function redis(): Promise<JobsCliFixture> {
  const server = await startRedis();
  const url = `redis://127.0.0.1:${server.port}`;
  const jobs = await connectRedisJobs({ url, prefix: 'shop:', ...quiet });
  return { jobs, flags: ['--store', `${url}?prefix=shop:`], stop: () => server.stop() };
}

async function sql(dialect: (typeof availableDialects)[number]): Promise<JobsCliFixture> {
  const host = await startDatabase(dialect);
  const jobs = sqlJobs({ database: host.open(), prefix: 'shop', pollMs: 20, ...quiet });
  await jobs.createTables();
  return { jobs, flags: ['--database', host.address, '--prefix', 'shop'], stop: () => host.stop() };
}

describe.each(
  budget(
    availableDialects.filter((name) => name === 'sqlite'),
    availableDialects,
  ),
)('quorate jobs on %s', (dialect) => testJobsCommands(() => sql(dialect), { hasTables: true }));

describe.runIf(isInstalled('redis'))('quorate jobs on Redis', () => testJobsCommands(redis));

describe('quorate cluster --group jobs', { timeout: 120_000 }, () => {
  const program = bundledForTests(['src/tools/cli/main.ts']);

  it('runs a member with a status page, then backs it up and restores it', async () => {
    const operator = await Operator.open(program('main'));
    await operator.type('export QUORATE_MEMBERS=a=10.0.0.1:4100');
    await operator.type('quorate cluster start --id a --group jobs --directory /var/lib/quorate/a --http-port 0');
    await operator.type('quorate cluster status --group jobs');
    await operator.type('quorate jobs add mail 1 --id first --create');
    const [url] = /http:[^;]+/.exec(operator.members.get('a')!.text)!;
    const status = (await (await fetch(`${url}status`)).json()) as { parts: object };
    expect(status.parts).toMatchObject({
      jobs: { kind: 'jobs' },
      'jobs.member': { kind: 'log' },
      disks: { status: [{}] },
    });
    expect(await (await fetch(`${url}metrics`)).text()).toMatch(/^quorate_raft_has_leader 1$[^]*^quorate_jobs_up /m);
    await operator.type('quorate cluster backup /backups/jobs');
    const { child, ended } = operator.members.get('a')!;
    child.kill('SIGTERM');
    expect(await ended).toBe(0);
    await operator.type(
      'quorate journal restore /backups/jobs /var/lib/new --as-new-cluster new --member a=10.0.0.1:4100',
    );
    await operator.type('quorate cluster start --id a --group jobs --directory /var/lib/new/a --cluster new');
    await operator.type('quorate jobs show mail first --cluster new');
    const asStore = await operator.run('quorate cluster start --id a --directory /var/lib/quorate/a');
    expect(asStore).toEqual({ code: 2, text: expect.stringContaining('holds the group jobs') });
  });
});
