import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Jobs, Queue } from '../../../src/entries/jobs.ts';
import { quorate } from './in-process.ts';

/** A jobs instance and the CLI flags that connect to it. */
export interface JobsCliFixture {
  readonly jobs: Jobs;
  readonly flags: readonly string[];
  readonly stop: () => unknown;
}

export const quiet = { onError: () => {}, log: () => {} };

/** The tests that `quorate jobs` passes on each engine. */
export function testJobsCommands(start: () => Promise<JobsCliFixture>, { hasTables = false } = {}): void {
  let fixture: JobsCliFixture;
  beforeAll(async () => void (fixture = await start()));
  afterAll(async () => void (await fixture.jobs.close(), await fixture.stop()));

  const call = (...args: readonly string[]): ReturnType<typeof quorate> => quorate('jobs', ...args, ...fixture.flags);
  const lines = async (...args: readonly string[]): Promise<unknown[]> => {
    const { code, out } = await call(...args, '--json');
    expect(code, out).toBe(0);
    return JSON.parse(`[${out.trim().split('\n').join()}]`) as unknown[];
  };

  async function queueWithDeadJobs(name: string, ids: readonly string[], message = 'no such address'): Promise<Queue> {
    const queue = fixture.jobs.queue(name, { maxAttempts: 1 });
    await queue.addMany(ids.map((id) => ({ id, key: id, input: { to: id } })));
    const worker = queue.work(() => Promise.reject(new Error(message)));
    for (const id of ids) await expect(queue.result(id)).rejects.toMatchObject({ code: 'job-failed' });
    await worker.close();
    return queue;
  }

  it('refuses a misspelt queue name without creating the queue', async () => {
    for (const line of [
      'queues',
      'list',
      'show x',
      'add 1',
      'pause',
      'resume',
      'retry --all',
      'remove x',
      'schedules',
    ]) {
      const [verb, ...rest] = line.split(' ');
      const error = expect.stringContaining('there is no queue mial') as string;
      expect(await call(verb!, 'mial', ...rest)).toEqual({ code: 1, out: '', error });
    }
    expect(await call()).toMatchObject({ code: 0, out: 'there are no queues\n' });
  });

  it.runIf(hasTables)('creates no tables for a misspelt prefix', async () => {
    const refusal = { code: 1, out: '', error: expect.stringContaining('has no table shpo_jobs') as string };
    for (const args of [['add', 'mail', '--create'], []])
      expect(await quorate('jobs', ...args, ...fixture.flags, '--prefix', 'shpo')).toEqual(refusal);
  });

  it('adds and counts jobs, and pauses and resumes a queue', async () => {
    const add = ['add', 'new', '{"a":1}', '--id', 'x', '--key', 'k', '--priority=-5', '--delay', '3600'];
    expect((await call(...add)).error).toContain('add --create');
    expect(await call(...add, '--create')).toMatchObject({ code: 0, out: 'added x\n' });
    expect(await lines(...add)).toEqual([{ ok: true, queue: 'new', id: 'x', isNew: false }]);
    expect(await lines('show', 'new', 'x')).toMatchObject([{ input: { a: 1 }, key: 'k', priority: -5 }]);
    await call('pause', 'new');
    expect((await call()).out).toMatch(/^queue +waiting +delayed .*\nnew +1 +1 +0 +0 +0 +paused\n/);
    await call('resume', 'new');
    expect(await lines('queues', 'new')).toMatchObject([{ name: 'new', waiting: 1, isPaused: false }]);
  });

  it('lists, shows, retries and removes dead jobs', async () => {
    const mail = await queueWithDeadJobs('mail', ['a', 'b', 'c', 'd']);
    expect((await call('list', 'mail')).out).toMatch(/\na +dead +a +1 +\S+Z +\{"to":"a"\} +no such address\n/);
    expect((await call('show', 'mail', 'a')).out).toMatch(/\nerror +no such address\n[^]*\| +at /);
    expect(await lines('list', 'mail', '--limit', '3')).toHaveLength(3);
    expect((await call('list', 'mail', '--limit', '3')).error).toContain('raise --limit');
    for (const verb of ['retry', 'remove']) expect((await call(verb, 'mail', 'a', 'x')).code).toBe(1);
    expect((await call('show', 'mail', 'x')).code).toBe(1);
    expect((await call('retry', 'mail', 'a')).out).toBe('retried 1 job\n');
    expect(await call('retry', 'mail', 'a')).toMatchObject({ code: 1, error: expect.stringContaining('is waiting') });
    expect(await lines('list', 'mail', '--state', 'waiting')).toMatchObject([{ id: 'a' }]);
    expect(await lines('remove', 'mail', 'b')).toMatchObject([{ removed: 1 }]);
    expect(await lines('retry', 'mail', '--all')).toMatchObject([{ retried: 2 }]);
    expect(await mail.counts()).toMatchObject({ waiting: 3, dead: 0 });
  });

  it('retries and removes only the specified jobs', async () => {
    const queue = await queueWithDeadJobs('named', [...'abcdefg']);
    expect(await lines('retry', 'named', 'a', 'c', 'e')).toMatchObject([{ retried: 3 }]);
    expect(await lines('remove', 'named', 'b', 'd', 'f')).toMatchObject([{ removed: 3 }]);
    expect(await queue.counts()).toMatchObject({ waiting: 3, dead: 1 });
    expect(await lines('list', 'named', '--limit', '2')).toMatchObject([{ id: 'g' }, { state: 'waiting' }]);
  });

  it('shows why jobs are waiting, and supports `run-now`, `cancel` and `clear`', async () => {
    await fixture.jobs.queue('held').addMany([...'abc'].map((id) => ({ id, input: id, key: 'k', delayMs: 3_600_000 })));
    await lines('run-now', 'held', 'a', 'b');
    const reasons = ['worker', 'key', 'delay'].map((waitsFor) => ({ waitsFor }));
    expect(await lines('list', 'held', '--key', 'k')).toMatchObject(reasons);
    expect(await lines('cancel', 'held', 'a')).toMatchObject([{ cancelled: 1 }]);
    expect(await lines('clear', 'held', '--state', 'waiting')).toMatchObject([{ removed: 2 }]);
    expect(await lines('check', 'held')).toEqual([]);
  });

  it('`run-now --all` ends the backoff of retries, and keeps other delays', async () => {
    const queue = fixture.jobs.queue('backoff', { backoffMs: 3_600_000, maxBackoffMs: 3_600_000 });
    await queue.addMany([{ input: 1 }, { input: 2, key: 'k' }, { id: 'later', input: 3, delayMs: 3_600_000 }]);
    const worker = queue.work(() => Promise.reject(new Error('down')));
    await expect.poll(async () => (await queue.counts()).delayed, { timeout: 20_000 }).toBe(3);
    await worker.close();
    expect(await lines('run-now', 'backoff', '--all')).toMatchObject([{ advanced: 2 }]);
    expect(await lines('show', 'backoff', 'later')).toMatchObject([{ waitsFor: 'delay' }]);
    expect([(await queue.counts()).delayed, (await call('run-now', 'backoff')).code]).toEqual([1, 2]);
  });

  it('lists more than one page of jobs', async () => {
    await fixture.jobs.queue('many').addMany(Array.from({ length: 1001 }, (_, input) => ({ input })));
    expect(await lines('list', 'many', '--limit', '2000')).toHaveLength(1001);
  });

  it('lists schedules', async () => {
    await fixture.jobs.queue('reports').schedule('nightly', { cron: '0 3 * * *', zone: 'Europe/Berlin' });
    expect((await call('schedules')).out).toMatch(/\nreports +nightly +0 3 \* \* \* \(Europe\/Berlin\) +\S+Z +0 +0\n/);
    expect(await lines('schedules', 'reports')).toMatchObject([{ queue: 'reports', name: 'nightly' }]);
  });

  it('escapes control characters, even when the output is piped', async () => {
    const odd = 'a\u001b[2J\u009b\u202e\nforged';
    await queueWithDeadJobs('odd', [odd], odd);
    for (const args of [
      ['list', 'odd'],
      ['show', 'odd', odd],
      ['add', 'odd', '--id', odd],
      ['list', 'odd', '--json'],
    ]) {
      const { out } = await call(...args);
      expect(out).toContain('a\\u001b[2J\\u009b\\u202e\\nforged');
      expect(out.replaceAll('\n', '')).not.toMatch(/\p{C}/u);
      expect(out).not.toMatch(/^forged/m);
    }
    expect(await lines('show', 'odd', odd)).toMatchObject([{ id: odd }]);
  });
}
