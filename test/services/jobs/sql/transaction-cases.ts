/** Calls in the user's transaction follow the same rules as those outside. */
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Job, Queue, QueueOptions } from '../../../../src/entries/jobs.ts';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import type { Query } from '../../../../src/entries/sql.ts';
import type { InternalEngine } from '../../../../src/services/jobs/engine-parts.ts';
import { budget } from '../../../support/budget.ts';
import { until } from '../../../support/until.ts';
import type { DatabaseFixture } from '../../transaction/databases.ts';
import { compareWithModel } from '../model-comparison.ts';

let names = 0;

async function move(queue: Queue<string, string>, input: string, query: Query): Promise<void> {
  await queue.remove('a', { query });
  await queue.add(input, { id: 'a', query });
}

export function transactionCases(here: DatabaseFixture): void {
  const isServer = here.dialect !== 'sqlite';

  async function setUp(options: QueueOptions = {}) {
    const name = `orders${names++}`;
    const errors: unknown[] = [];
    const jobs = sqlJobs({ database: here.database, pollMs: 20, onError: (error) => void errors.push(error) });
    onTestFinished(() => jobs.close());
    await jobs.createTables();
    await here.database.connection((query) => query(`CREATE TABLE ${name} (attempt int)`));
    const read = (query: Query) => query(`SELECT attempt FROM ${name}`);
    const queue = jobs.queue<string, string>(name, { backoffMs: 0, ...options });
    /** Runs a transaction that has already read something. */
    const transact = <Result>(work: (query: Query) => Promise<Result>) =>
      here.database.transaction(async (query) => (await read(query), work(query)));
    const complete = async (job: Job, query: Query): Promise<void> => {
      await query(`INSERT INTO ${name} VALUES (${job.attempt})`);
      await queue.complete(job, { query, result: `attempt ${job.attempt}` });
    };
    const written = async () => (await here.database.connection(read)).map((row) => row['attempt']);
    return { jobs, queue, errors, transact, complete, written };
  }

  it('counts a completed job as done, even if its handler throws after the commit', async () => {
    const { queue, errors, transact, complete, written } = await setUp();
    const worker = queue.work(async (job) => {
      await transact((query) => complete(job, query));
      throw new Error('after the commit');
    });
    expect(await queue.result((await queue.add('')).id)).toBe('attempt 1');
    await worker.close();
    expect(worker.status()).toMatchObject({ done: 1, retried: 0, lost: 0 });
    expect(await queue.counts()).toMatchObject({ done: 1, waiting: 0, running: 0 });
    expect(errors).toMatchObject([{ message: 'after the commit' }]);
    expect(await written()).toEqual([1]);
  });

  it('retries a job whose completion was rolled back, also to a savepoint', async () => {
    const { queue, transact, complete, written } = await setUp();
    const worker = queue.work(async (job) => {
      await transact(async (query) => {
        await query('SAVEPOINT early');
        await complete(job, query);
        if (job.attempt === 1) throw new Error('rolled back');
        if (job.attempt === 2) await query('ROLLBACK TO SAVEPOINT early');
      });
      if (job.attempt === 2) await job.checkpoint('still running').then(() => Promise.reject(new Error('failed')));
      return 'ignored';
    });
    await queue.add('', { id: 'a' });
    expect(await queue.result('a')).toBe('attempt 3');
    await worker.close();
    expect(worker.status()).toMatchObject({ done: 1, retried: 2, lost: 0 });
    expect(await written()).toEqual([3]);
  });

  it('counts a job as done if its repeated transaction overtakes a renewal', async () => {
    const { jobs, queue, errors, transact, complete } = await setUp();
    const engine: InternalEngine = jobs.engine;
    const completionStates = engine.completionStates!.bind(engine);
    const worker = queue.work(async (job) => {
      await transact((query) => complete(job, query).then(() => Promise.reject(new Error('no')))).catch(() => {});
      vi.spyOn(engine, 'completionStates').mockImplementationOnce(async (...call) => {
        const states = await completionStates(...call);
        await transact((query) => complete(job, query));
        return states;
      });
      await job.checkpoint('sends a renewal');
      return '';
    });
    await queue.result((await queue.add('')).id);
    await worker.close();
    expect([worker.status(), errors]).toMatchObject([{ done: 1, lost: 0 }, []]);
  });

  it.each([
    ['taken over', 'lease-lost'],
    ['completed', 'lease-lost'],
    ['cancelled', 'cancelled'],
  ])('rolls back the completion of a job that was %s', async (change, code) => {
    const { jobs, queue, transact, complete, written } = await setUp();
    const refusal = Promise.withResolvers<unknown>();
    queue.work(async (job) => {
      if (change === 'cancelled') await queue.cancel(job.id);
      else if (change === 'completed') await transact((query) => queue.complete(job, { query }));
      else {
        await here.database.connection((query) =>
          query(`UPDATE quorate_jobs_jobs SET moment = 0 WHERE path = '${queue.name}/a'`),
        );
        await jobs.engine.claim(queue.name, { id: 'other', isRepeat: false, maxJobs: 1, ttlMs: 60_000, limits: {} });
      }
      refusal.resolve(await transact((query) => complete(job, query)).catch((error: unknown) => error));
      return '';
    });
    await queue.add('', { id: 'a' });
    expect(await refusal.promise).toMatchObject({ code });
    expect(await written()).toEqual([]);
  });

  it.each([
    ['is not the latest', 'lease-lost'],
    ['has timed out', 'timeout'],
    ['has lost its job unawares', 'lease-lost'],
  ])('refuses to complete an attempt that %s', async (change, code) => {
    const { queue, transact } = await setUp({ maxAttempts: 1, ...(code === 'timeout' && { timeoutMs: 1 }) });
    const refusal = Promise.withResolvers<unknown>();
    const worker = queue.work(async ({ id, token, signal }) => {
      if (change === 'has timed out') await until(async () => signal.aborted);
      const attempt = { id, token: token - Number(change === 'is not the latest') };
      await transact(async (query) => {
        if (change.endsWith('unawares')) await query(`DELETE FROM quorate_jobs_jobs WHERE path = '${queue.name}/a'`);
        refusal.resolve(await queue.complete(attempt, { query }).catch((error: unknown) => error));
      });
      throw new Error('refused');
    });
    await queue.add('', { id: 'a' });
    expect(await refusal.promise).toMatchObject({ code });
    await worker.close();
    expect(worker.status().done).toBe(0);
  });

  it('keeps the id of a done job taken until its short `maxAgeMs` is over', async () => {
    const { queue, transact } = await setUp({ keep: { done: { maxAgeMs: 59_000, maxCount: 10 } } });
    queue.work(() => '');
    await queue.result((await queue.add('', { id: 'a' })).id);
    expect(await transact((query) => queue.add('', { id: 'a', query }))).toMatchObject({ isNew: false });
  });

  it('starts the next job of the key and the parent after a completion, with a wrapped query', async () => {
    const { queue, transact, complete } = await setUp({ maxJobs: 3 });
    const started: string[] = [];
    queue.work(
      async (job) => {
        started.push(job.input);
        if (job.input === 'parent') return JSON.stringify(await job.children());
        await transact((query) => complete(job, (text, values) => query(text, values)));
        return 'ignored';
      },
      { concurrency: 3 },
    );
    const children = ['first', 'second'].map((input) => queue.child(input, { key: 'ann' }));
    const result = await queue.result((await queue.add('parent', { children })).id);
    expect(JSON.parse(result)).toMatchObject([{ value: 'attempt 1' }, { value: 'attempt 1' }]);
    expect(started).toEqual(['first', 'second', 'parent']);
    expect(await queue.addMany([{ input: '' }, { input: '' }, { input: '' }])).toHaveLength(3);
  });

  it('lets a handler complete its job and add the same id again, if no done jobs are kept', async () => {
    const { queue, errors, transact, complete, written } = await setUp({ keep: { done: { maxCount: 0 } } });
    const tokens: number[] = [];
    const worker = queue.work(async (job) => {
      tokens.push(job.token);
      await transact(async (query) => {
        await complete(job, query);
        if (job.input === 'first') await queue.add('second', { id: job.id, query });
      });
      return '';
    });
    await queue.add('first', { id: 'a' });
    await until(async () => worker.status().done + worker.status().lost === 2);
    expect([await written(), errors]).toEqual([[1, 1], []]);
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  });

  it.runIf(isServer)('serves other jobs while a completion is not yet committed', async () => {
    const { queue, errors, transact, complete } = await setUp();
    const handler = async (job: Job<string>): Promise<string> => {
      if (job.input === 'quick') return '';
      await transact(async (query) => {
        await complete(job, query);
        job.progress('sends a renewal');
        await queue.result((await queue.add('quick')).id);
      });
      return '';
    };
    queue.work(handler, { concurrency: 2 });
    expect(await queue.result((await queue.add('slow')).id)).toBe('attempt 1');
    expect(errors).toEqual([]);
  });

  it.each(['remove', 'cancel'] as const)('applies `%s` only if the transaction commits', async (method) => {
    const { queue, transact } = await setUp();
    await queue.addMany(['a', 'b'].map((id) => ({ id, input: id, key: 'ann' })));
    const change = (query: Query) => queue[method](['a', 'missing'], { query });
    await expect(transact((query) => change(query).then(() => Promise.reject(new Error('no'))))).rejects.toThrow('no');
    expect((await queue.get('a'))?.state).toBe('waiting');
    expect(await transact(change)).toBe(1);
    queue.work(({ input }) => input);
    expect(await queue.result('b')).toBe('b');
    expect((await queue.get('a'))?.state).toBe(method === 'cancel' ? 'dead' : undefined);
  });

  it('refuses to remove a running job with a key, and aborts it after a committed `cancel`', async () => {
    const { queue, transact } = await setUp();
    const started = Promise.withResolvers<void>();
    queue.work(({ signal }) => new Promise((_, reject) => ((signal.onabort = reject), started.resolve())));
    await queue.add('', { id: 'a', key: 'ann' });
    await started.promise;
    await expect(transact((query) => queue.remove('a', { query }))).rejects.toMatchObject({ code: 'conflict' });
    expect(await transact((query) => queue.cancel('a', { query }))).toBe(1);
    await expect(queue.result('a')).rejects.toMatchObject({ cause: { code: 'cancelled' } });
  });

  it.runIf(isServer)('frees the id of a job that has finished since the first read', async () => {
    const { queue, transact } = await setUp({ keep: { done: { maxCount: 0 } } });
    await queue.add('', { id: 'a' });
    const { isNew } = await transact(async (query) => {
      const worker = queue.work(() => '');
      await until(async () => worker.status().done === 1);
      await worker.close();
      return queue.add('', { id: 'a', query });
    });
    expect(isNew).toBe(true);
  });

  it.runIf(isServer)('adds an id that was removed since the first read', async () => {
    const { queue, transact } = await setUp();
    await queue.add('old', { id: 'a' });
    await transact((query) => queue.remove('a').then(() => queue.add('new', { id: 'a', query })));
    expect((await queue.get('a'))?.input).toBe('new');
  });

  it.runIf(isServer)('moves a job that another transaction has moved since the first read', async () => {
    const { queue, transact } = await setUp();
    await queue.add('first', { id: 'a' });
    await transact(async (query) => {
      await transact((other) => move(queue, 'second', other));
      await move(queue, 'third', query);
    });
    expect((await queue.get('a'))?.input).toBe('third');
  });

  it.runIf(here.dialect === 'postgres')('moves a job after waiting for a transaction that moves it too', async () => {
    const { queue, transact } = await setUp();
    await queue.add('first', { id: 'a' });
    const { later } = await transact(async (query) => {
      await move(queue, 'second', query);
      const later = transact((other) => move(queue, 'third', other));
      const waiting = 'SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))';
      await until(async () => (await query(waiting)).length > 0);
      return { later };
    });
    await later;
    expect((await queue.get('a'))?.input).toBe('third');
  });

  it('sums a bounded number of size rows per add in a long loop', async () => {
    const { queue, transact } = await setUp();
    let rowsSummed = 0;
    await transact(async (query) => {
      const counted: Query = async (text, values) => {
        const rows = await query(text, values);
        rowsSummed += Number(rows[0]?.['parts'] ?? 0);
        return rows;
      };
      for (let count = 0; count < 300; count++) await queue.add('', { query: counted });
    });
    expect(rowsSummed).toBeLessThan(300 * 50);
  });

  it('keeps `maxJobs` in a long loop of adds', async () => {
    const { queue, transact } = await setUp({ maxJobs: 130 });
    let count = 0;
    const loop = transact(async (query) => {
      for (; count < 200; count++) await queue.add('', { query });
    });
    await expect(loop).rejects.toMatchObject({ code: 'queue-full' });
    expect(count).toBe(130);
  });

  it('matches the model, with calls in transactions that began several calls earlier', async () => {
    const { jobs } = await setUp();
    await compareWithModel(inOldTransactions(jobs.engine, here), budget(isServer ? 5 : 2, 200), `t${names}-`, {
      endsWithClaim: true,
    });
  });
}

/**
 * Wraps an engine so that adds, removals and completions run in transactions. On a server, each transaction has made
 * its first read before the calls that precede it.
 */
function inOldTransactions(engine: InternalEngine, { database, dialect }: DatabaseFixture): InternalEngine {
  type Work = (query: Query) => Promise<unknown>;
  const prepare = async () => {
    const [hasRead, work] = [Promise.withResolvers<void>(), Promise.withResolvers<Work>()];
    const ended = database.transaction(async (query) => {
      await query('SELECT count(*) FROM quorate_jobs_jobs');
      hasRead.resolve();
      return (await work.promise)(query);
    });
    await hasRead.promise;
    return (given: Work) => (work.resolve(given), ended);
  };
  const prepared = dialect === 'sqlite' ? [] : [prepare(), prepare(), prepare()];
  onTestFinished(async () => void (await Promise.all(prepared.map(async (run) => (await run)(async () => {})))));
  const transact = async (work: Work): Promise<never> => {
    if (dialect !== 'sqlite') prepared.push(prepare());
    await Promise.all(prepared);
    return (await (prepared.shift() ?? prepare()))(work) as Promise<never>;
  };
  const overrides: Partial<InternalEngine> = {
    add: (jobs) => transact((query) => engine.add(jobs, { query })),
    async remove(queue, ids) {
      const job = await engine.get(queue, ids[0]!);
      if (job?.state === 'running' && job.key !== null) return engine.remove(queue, ids);
      return transact((query) => engine.cancelIn!(query, queue, ids, 'removed'));
    },
    async settle(queue, settlements) {
      const [first] = settlements;
      if (first?.type !== 'done' || (await engine.get(queue, first.id))?.state !== 'running')
        return engine.settle(queue, settlements);
      return [await transact((query) => engine.completeIn!(query, queue, first))];
    },
  };
  return new Proxy(engine, {
    get: (_, name: 'add') => overrides[name] ?? (engine[name] as () => unknown).bind(engine),
  });
}
