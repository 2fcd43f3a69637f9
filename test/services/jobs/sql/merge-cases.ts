import { expect, it, onTestFinished } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import type { Database } from '../../../../src/entries/sql.ts';
import { claimOf } from '../embedded/job-builders.ts';

export const REPLACE = { key: 'k', ifWaiting: 'replace' } as const;
const KEEP = { key: 'k', ifWaiting: 'keep' } as const;
const HOUR = 3_600_000;
let count = 0;

/** Opens a new queue. `commit` adds a job in a transaction, and `drain` runs the due jobs and returns their inputs. */
export async function openQueue(database: Database, maxJobs = 10_000) {
  const jobs = sqlJobs({ database });
  onTestFinished(() => jobs.close());
  await jobs.createTables();
  const queue = jobs.queue<number>(`merged${count++}`, { maxJobs });
  const commit = (input: number, options: Parameters<typeof queue.add>[1] = REPLACE) =>
    database.transaction((query) => queue.add(input, { ...options, query }));
  async function drain(): Promise<number[]> {
    const claim = `claim${count++}`;
    const { jobs: started } = await jobs.engine.claim(queue.name, claimOf(claim, { maxJobs: 1000 }));
    if (started.length === 0) return [];
    await jobs.engine.settle(
      queue.name,
      started.map(({ id }) => ({ id, claim, type: 'done' })),
    );
    return [...started.map(({ input }) => Number(input)), ...(await drain())];
  }
  return { engine: jobs.engine, queue, commit, drain };
}

/** The tests of `ifWaiting` with `query` that every dialect runs. */
export function testMerges(here: { readonly database: Database }): void {
  it.each([
    ['replace', 3],
    ['keep', 1],
  ] as const)(
    'runs only one job when three transactions add jobs with `ifWaiting: %s`',
    async (ifWaiting, expected) => {
      const { commit, drain } = await openQueue(here.database);
      for (const input of [1, 2, 3]) await commit(input, { key: 'k', ifWaiting });
      expect(await drain()).toEqual([expected]);
    },
  );

  it("keeps the waiting job's id, and counts `maxDelayMs` from its first add", async () => {
    const { queue, commit } = await openQueue(here.database, 2);
    const { id } = await queue.add(0, REPLACE);
    for (const input of [1, 2]) {
      await commit(input, { ...REPLACE, priority: 5, delayMs: 2 * HOUR, maxDelayMs: HOUR });
      expect(await queue.counts()).toMatchObject({ waiting: 1, delayed: 1 });
    }
    const job = (await queue.get(id))!;
    expect(job).toMatchObject({ input: 2, priority: 5, runAt: job.addedAt + HOUR });
  });

  it('overwrites neither a job with its own id nor a later job', async () => {
    const { queue, commit, drain } = await openQueue(here.database);
    await queue.add(1, { key: 'k', id: 'own' });
    await commit(2);
    await commit(3);
    await queue.add(4, { key: 'k' });
    expect(await drain()).toEqual([1, 3, 4]);
  });

  it('adds the job if the earlier job of its key is already running', async () => {
    const { engine, queue, commit } = await openQueue(here.database);
    await commit(1);
    await engine.claim(queue.name, claimOf('c'));
    await commit(2, KEEP);
    expect(await queue.counts()).toMatchObject({ running: 1, waiting: 1 });
  });

  it('is applied before a later `ifWaiting` without `query`', async () => {
    const { queue, commit, drain } = await openQueue(here.database);
    const { id } = await commit(1);
    await commit(2, KEEP);
    expect([await queue.add(3, REPLACE), await drain()]).toEqual([{ id, isNew: false }, [3]]);
  });

  it('does not overwrite a newer job after `cancel` and `retry`', async () => {
    const { queue, commit, drain } = await openQueue(here.database);
    const { id } = await commit(1);
    await queue.cancel(id);
    await queue.add(2, { key: 'k' });
    await queue.retry(id);
    expect(await drain()).toEqual([2, 1]);
  });
}
