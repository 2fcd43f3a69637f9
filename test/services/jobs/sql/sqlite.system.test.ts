import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { until } from '../../../support/until.ts';
import { connectionReset } from '../../transaction/intercept.ts';
import { begin, jobFixtureOn, intercepted } from './fixtures.ts';

const inMemory = () => sqliteDatabase(new DatabaseSync(':memory:'));
const run = (database: ReturnType<typeof inMemory>, text: string) => database.connection((query) => query(text));
const count = async (database: ReturnType<typeof inMemory>, table: string) =>
  (await database.connection((query) => query(`SELECT count(*) AS n FROM quorate_jobs_${table}`)))[0]!['n'] as number;

describe('the SQLite job engine', () => {
  it('runs a job added in a transaction, and leaves the database open on close', async () => {
    const database = inMemory();
    const jobs = sqlJobs({ database, pollMs: 3_600_000 });
    const queue = jobs.queue<number, number>('double');
    await jobs.createTables();
    queue.work(({ input }) => input * 2);
    const { id } = await database.transaction((query) => queue.add(21, { query }));
    expect(await queue.result(id)).toBe(42);
    await jobs.close();
    expect(await count(database, 'jobs')).toBe(1);
  });

  it('wakes watchers on commit, and discards a job on rollback', async () => {
    const database = inMemory();
    const bench = await jobFixtureOn(database);
    const wake = vi.fn();
    bench.engine.watch(bench.queue, 'ready', wake);
    for (const [id, end, wakes] of [['a', 'rollBack', 0] as const, ['b', 'commit', 1] as const]) {
      const open = await begin(database);
      wake.mockClear();
      await bench.engine.add(bench.jobs({ id, key: 'k' }), { query: open.query });
      await open[end]();
      expect(wake).toHaveBeenCalledTimes(wakes);
    }
    await bench.claimOnly(['b']);
  });

  it('does not create tables inside a user transaction, and uses tables from a migration', async () => {
    const database = inMemory();
    const jobs = sqlJobs({ database });
    const add = () => database.transaction((query) => jobs.queue('q').add(1, { query }));
    await expect(add()).rejects.toMatchObject({ code: 'missing-table' });
    for (const text of jobs.schema) await database.connection((query) => query(text));
    expect(await add()).toMatchObject({ isNew: true });
  });

  it('rejects a raw driver handle, an invalid prefix and an invalid cursor', async () => {
    expect(() => sqlJobs({ database: new DatabaseSync(':memory:') as never })).toThrow(/sqliteDatabase/);
    expect(() => sqlJobs({ database: inMemory(), prefix: 'a b' })).toThrow(/prefix/);
    const queue = sqlJobs({ database: inMemory() }).queue('q');
    await expect(queue.list('done', { after: 'x' })).rejects.toThrow(/`next` from the previous page/);
  });

  it("blocks a key's next job behind a running job when `keyConcurrency` is lowered", async () => {
    const bench = await jobFixtureOn(inMemory());
    await bench.add(...['a', 'b'].map((id) => ({ id, key: 'k' })));
    const job = await bench.claimNext('a', { limits: { keyConcurrency: 2 } });
    await bench.add({ id: 'first', priority: 1 });
    await bench.claimNext('first', { limits: { keyConcurrency: 2 } });
    await bench.assertNone();
    await bench.assertNone(); // reads the wake-up row that the previous claim left
    await bench.settle(job, { type: 'done' });
    await bench.claimOnly(['b']);
  });

  it('starts nothing when the original claim arrives after its retry', async () => {
    const bench = await jobFixtureOn(inMemory());
    await bench.add('a', 'b', 'c');
    await bench.settle(await bench.claimNext('a', { id: 'slow', isRepeat: true }), { type: 'done' });
    await bench.add({ id: 'later', key: 'k', delayMs: 3_600_000 });
    await bench.engine.counts(bench.queue); // triggers maintenance
    expect((await bench.claim({ id: 'slow' })).jobs).toEqual([]);
    await bench.claimOnly(['b', 'c']);
  });

  it('lets tokens grow beyond the range of their 32-bit column', async () => {
    const database = inMemory();
    const bench = await jobFixtureOn(database);
    await bench.add(...['a', 'b', 'c'].map((id) => ({ id, key: 'k' })));
    let last = 2 ** 32;
    await run(database, `UPDATE sqlite_sequence SET seq = ${last} WHERE name = 'quorate_jobs_notes'`);
    for (const id of ['a', 'b', 'c']) {
      const job = await bench.claimNext(id, { id });
      const [repeated] = (await bench.claim({ id, isRepeat: true })).jobs;
      expect(Math.min(job.token, repeated!.token)).toBeGreaterThan(last);
      last = repeated!.token;
      await bench.settle(job, { type: 'done' });
    }
    expect(await count(database, `jobs WHERE token >= ${2 ** 31}`)).toBe(0);
  });

  it.each([
    [99, 99],
    [100, 0],
  ])('an add with %i keys leaves %i wake-up rows for claims to process', async (length, notes) => {
    const database = inMemory();
    const bench = await jobFixtureOn(database);
    await bench.add(...Array.from({ length }, (_, at) => ({ id: `${at}`, key: `${at}` })));
    expect(await count(database, 'notes')).toBe(notes);
  });

  it('starts a high-priority job before processing the wake-up rows of a bulk add', async () => {
    const database = inMemory();
    const bench = await jobFixtureOn(database);
    await run(
      database,
      `INSERT INTO quorate_jobs_notes (queue, line, moment) VALUES ${Array(1000).fill(`('${bench.queue}', 'k', 0)`).join()}`,
    );
    await bench.add('plain', { id: 'urgent', key: 'u', priority: 1 });
    await bench.claimNext('urgent');
  });

  it('uses one statement for a sweep that has nothing to remove', async () => {
    let statements = 0;
    const bench = await jobFixtureOn(intercepted(inMemory(), (_, send) => (statements++, send())));
    await bench.add('a');
    await bench.settle(await bench.claimNext('a'), { type: 'done' });
    statements = 0;
    await bench.engine.sweep(bench.queue, { state: 'done', maxAgeMs: 3_600_000, maxCount: 1 });
    expect(statements).toBe(1);
  });

  it('skips the due-time entry of a schedule that release 0.2.0 removed', async () => {
    const database = inMemory();
    const { engine, queue } = await jobFixtureOn(database);
    for (const [dueAt, name] of ['a', 'b', 'c'].entries())
      await engine.changeSchedule(queue, { name, expected: null, text: name, jobs: [], dueAt });
    await run(database, "DELETE FROM quorate_jobs_schedules WHERE name = 'a'");
    expect(await engine.dueSchedules!(queue, 1)).toMatchObject({ schedules: [{ name: 'b' }], nextAt: 2 });
  });

  it('compacts size and wake-up rows even when no worker is running', async () => {
    const database = inMemory();
    const bench = await jobFixtureOn(database);
    for (let at = 0; at < 120; at++) await bench.add({ id: `${at}`, key: 'hot', maxJobs: 120 });
    expect(await count(database, 'sizes')).toBeLessThan(60);
    expect(await count(database, 'notes')).toBeLessThan(60);
    await expect(bench.add({ id: 'more', maxJobs: 120 })).rejects.toMatchObject({ code: 'queue-full' });
  });

  it('leaves no rows for keys, rate buckets or children after their jobs are swept', async () => {
    const database = inMemory();
    const bench = await jobFixtureOn(database);
    const limits = { keyRate: { limit: 1, windowMs: 1 } };
    await bench.add({ id: 'parent', key: 'p', children: { group: 'g', jobs: bench.jobs({ id: 'child', key: 'c' }) } });
    for (const id of ['child', 'parent']) await bench.settle(await bench.claimNext(id, { limits }), { type: 'done' });
    await until(async () => {
      await run(
        database,
        `INSERT INTO quorate_jobs_sizes (queue, amount) VALUES ${Array(100).fill(`('${bench.queue}', 0)`).join()}`,
      ); // makes the sweep run maintenance
      await bench.engine.sweep(bench.queue, { state: 'done', maxAgeMs: 0, maxCount: 0 });
      return (await count(database, 'rates')) === 0;
    });
    for (const table of ['jobs', 'notes', 'children']) expect(await count(database, table), table).toBe(0);
  });

  it.each([
    [/^INSERT INTO quorate_jobs_jobs/, 'failed'],
    [/^COMMIT/, 'unknown'],
  ])('reports the correct outcome when the connection is reset at %s', async (at, outcome) => {
    let isCut = false;
    const reset = Object.assign(new Error('reset'), { code: 'ECONNRESET' });
    const bench = await jobFixtureOn(
      intercepted(inMemory(), (text, send) => (isCut && at.test(text) ? Promise.reject(reset) : send())),
    );
    isCut = true;
    await expect(bench.add('a')).rejects.toMatchObject({ code: 'unavailable', outcome });
  });

  it('creates its tables on a later call if the database was unavailable at first', async () => {
    let isDown = true;
    const { engine } = sqlJobs({
      database: intercepted(inMemory(), (_, send) => (isDown ? Promise.reject(connectionReset()) : send())),
    });
    await expect(engine.queues()).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
    isDown = false;
    expect(await engine.queues()).toEqual([]);
  });
});
