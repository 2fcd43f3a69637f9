import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { isThorough } from '../support/budget.ts';
import { isInstalled } from '../support/servers/installed.ts';
import { postgresUrl, startPostgres } from '../support/servers/postgres.ts';
import { startRedis } from '../support/servers/redis.ts';
import { blocksOf, GuideProgram, type RunningProgram } from './guide-program.ts';

const ids = ['a', 'b', 'c'];
const [store = '', jobs = '', lock = '', serverLine = ''] = blocksOf('docs/guide/getting-started.md');

const onServer = store.replace(/^const app = .*\n/m, serverLine);

describe('the replicated store in the getting started guide', () => {
  let program: GuideProgram;
  beforeAll(async () => void (program = await GuideProgram.open(store, 4100)), 120_000);
  afterAll(() => program.close());

  it('the README shows the same program', () => {
    expect(blocksOf('README.md')).toEqual([store]);
  });

  it('the program is at most 25 lines long', () => {
    expect(store.trimEnd().split('\n').length).toBeLessThanOrEqual(25);
  });

  it('keeps accepting writes when a member is killed, and lets the member rejoin', async () => {
    const members = ids.map((id) => program.start(id));
    await Promise.all(ids.map((id, i) => members[i]!.said(`${id} is ready`)));
    const client = program.start();
    await client.said('stored 1');
    members[0]!.child.kill('SIGKILL');
    await client.said(`stored ${client.printed.length + 2}`);
    await program.start('a').said('a is ready');
  });
});

describe('the schedule and queue in the getting started guide', () => {
  /**
   * Runs the schedule every second, and checks that no slot is missed. A mail sent by the killed replica may be sent
   * again.
   */
  async function expectEachSlot(start = store, env: NodeJS.ProcessEnv = {}): Promise<void> {
    const source = start + jobs.replace('0 3 * * *', '* * * * * *');
    const program = await GuideProgram.open(source, 4100, env);
    onTestFinished(() => program.close());
    const replicas = ids.map((id) => program.start(id));
    const slotsOf = ({ printed }: RunningProgram): number[] =>
      printed.filter((text) => text.endsWith(' ann')).map((text) => Date.parse(/@(\S+)/.exec(text)![1]!) / 1000);
    const slots = (): number[] => [...new Set(replicas.flatMap(slotsOf))].sort((a, b) => a - b);
    await expect.poll(() => slots().length, { timeout: 60_000 }).toBeGreaterThan(1);
    const killed = replicas.find((replica) => slotsOf(replica).length > 0)!;
    killed.child.kill('SIGKILL');
    const first = slots()[0]!;
    const expected = Array.from({ length: slots().length + 4 }, (_, at) => first + at);
    await expect.poll(slots, { timeout: 90_000 }).toEqual(expect.arrayContaining(expected));
    const ofOthers = replicas.filter((replica) => replica !== killed).flatMap(slotsOf);
    expect(new Set(ofOthers).size).toBe(ofOthers.length);
  }

  it('the snippet is at most 15 lines long', () => {
    expect(jobs.trimEnd().split('\n').length).toBeLessThanOrEqual(15);
  });

  it('runs each scheduled slot once even if a replica is killed', () => expectEachSlot());

  it.runIf(isThorough && isInstalled('postgres'))(
    'runs each scheduled slot once on PostgreSQL, with one line changed',
    async () => {
      const server = await startPostgres(true);
      onTestFinished(() => server.stop());
      await expectEachSlot(onServer, { QUORATE_URL: postgresUrl(server.port) });
    },
  );

  it.runIf(isThorough && isInstalled('redis'))(
    'runs each scheduled slot once on Redis, with one line changed',
    async () => {
      const server = await startRedis('appendonly yes');
      onTestFinished(() => server.stop());
      await expectEachSlot(onServer, { QUORATE_URL: `redis://127.0.0.1:${server.port}` });
    },
  );
});

describe('the lock in the getting started guide', () => {
  async function expectTakeover(source: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
    const program = await GuideProgram.open(source, 4100, env);
    onTestFinished(() => program.close());
    const running = new Map(ids.map((id) => [id, program.start(id)]));
    const onlyWorker = async (): Promise<string> => {
      const id = await Promise.any(Array.from(running, ([id, { said }]) => said(`${id} works`).then(() => id)));
      // By now the other processes would have started working.
      await expect.poll(() => running.get(id)!.printed.length).toBeGreaterThan(2);
      expect([...running.values()].filter(({ printed }) => printed.length > 1)).toHaveLength(1);
      return id;
    };
    const first = await onlyWorker();
    running.get(first)!.child.kill('SIGKILL');
    running.delete(first);
    await onlyWorker();
  }

  it('only one process holds the lock, and another takes over when it is killed', () =>
    expectTakeover(store + jobs + lock));

  it.runIf(isThorough && isInstalled('postgres'))(
    'another process takes over the lock on PostgreSQL, with one line changed',
    async () => {
      const server = await startPostgres(true);
      onTestFinished(() => server.stop());
      await expectTakeover(onServer + jobs + lock, {
        QUORATE_URL: `postgres://postgres@127.0.0.1:${server.port}/postgres`,
      });
    },
  );
});
