import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startEtcd } from '../engines/etcd.js';
import { isInstalled } from '../engines/installed.js';
import { startPostgres } from '../engines/postgres.js';
import { blocksOf, GuideProgram } from './guide-program.js';

const ids = ['a', 'b', 'c'];
const [store, job, etcdLine, postgresLine] = blocksOf('README.md') as [string, string, string, string];

describe('the first program of the README', () => {
  let program: GuideProgram;
  beforeAll(async () => void (program = await GuideProgram.open(store, 4100)), 120_000);
  afterAll(() => program.close());

  it('has 25 lines at most', () => {
    expect(store.trimEnd().split('\n').length).toBeLessThanOrEqual(25);
  });

  it('goes on when a member is killed, which then comes back', async () => {
    const members = ids.map((id) => program.start(id));
    await Promise.all(ids.map((id, i) => members[i]!.said(`${id} is ready`)));
    const client = program.start();
    await client.said('stored 1');
    members[0]!.child.kill('SIGKILL');
    await client.said(`stored ${client.printed.length + 2}`);
    await program.start('a').said('a is ready');
  });
});

describe('the job of the README', () => {
  /** The job with another line in place of the one that opens the store. */
  function jobWith(line: string): string {
    expect(line).toMatch(/^const store = .*\n$/);
    const changed = job.replace(/^const store = .*\n/m, line);
    expect(changed).not.toBe(job);
    return changed;
  }

  async function expectTakeover(source: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
    const program = await GuideProgram.open(source, 4110, env);
    onTestFinished(() => program.close());
    const running = new Map(ids.map((id) => [id, program.start(id)]));
    const onlyWorker = async (): Promise<string> => {
      const id = await Promise.any(Array.from(running, ([id, { said }]) => said(`${id} works`).then(() => id)));
      await expect.poll(() => running.get(id)!.printed.length).toBeGreaterThan(2); // the others had time to begin
      expect([...running.values()].filter(({ printed }) => printed.length > 0)).toHaveLength(1);
      return id;
    };
    const first = await onlyWorker();
    running.get(first)!.child.kill('SIGKILL');
    running.delete(first);
    await onlyWorker();
  }

  it('runs in one process, and in another one when that is killed', () => expectTakeover(job));

  it.runIf(isInstalled('etcd'))('does so on etcd, with one line changed', async () => {
    const server = await startEtcd();
    onTestFinished(() => server.stop());
    await expectTakeover(jobWith(etcdLine.replace(':2379', `:${server.port}`)));
  });

  it.runIf(isInstalled('postgres'))('does so on PostgreSQL, with one line changed', async () => {
    const server = await startPostgres();
    onTestFinished(() => server.stop());
    await expectTakeover(jobWith(postgresLine), {
      DATABASE_URL: `postgres://postgres@127.0.0.1:${server.port}/postgres`,
    });
  });
});
