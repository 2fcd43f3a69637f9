import { expect, it } from 'vitest';
import { RetryLaterError, type QueueOptions } from 'quorate/jobs';
import type { StoredJob } from '../../../src/services/jobs/engine.ts';
import { judgeFailures } from '../../../src/services/jobs/failing.ts';
import { problemsOf } from '../../../src/services/jobs/problems.ts';
import { openIncident } from '../../tools/inspect/incident.ts';

/** A queue whose jobs fail as often as their input says. */
async function openQueue(options: Pick<QueueOptions, 'backoffMs' | 'maxBackoffMs'> = {}) {
  const incident = await openIncident();
  const queue = incident.app.jobs.queue<number>('mail', { maxAttempts: 1000, ...options });
  queue.work(({ input, attempt }) => (attempt <= input ? Promise.reject(new Error('SMTP is down')) : undefined));
  const add = (count: number, failures: number) =>
    queue.addMany(Array.from({ length: count }, () => ({ input: failures })));
  const failingAfter = async (seconds: number) => {
    await incident.runSeconds(seconds);
    return (await queue.health()).failing;
  };
  return { ...incident, queue, add, failingAfter };
}

it('reports a queue whose only job keeps failing, in its health, the headline and the metrics', async () => {
  const { queue, failingAfter, get } = await openQueue();
  await queue.add(1000, { id: 'a' });
  expect(await failingAfter(59)).toBeUndefined();
  expect(await failingAfter(15)).toMatchObject({ id: 'a', error: 'SMTP is down' });
  expect((await get('/status')).json.parts.jobs.verdict.level).toBe('warning');
  expect((await get('/metrics')).text).toContain('quorate_jobs_failing{queue="mail"} 1');
});

it('does not report jobs that succeed after three retries', async () => {
  const { add, failingAfter } = await openQueue();
  for (let round = 0; round < 40; round++) {
    await add(10, 3);
    expect(await failingAfter(2)).toBeUndefined();
  }
});

it('reports a job with ten failures while others succeed, until it succeeds too', async () => {
  const { add, failingAfter } = await openQueue({ maxBackoffMs: 1000 });
  await Promise.all([add(1, 40), add(1, 0)]);
  expect(await failingAfter(15)).toBeDefined();
  expect(await failingAfter(45)).toBeUndefined();
});

it('reports many jobs that have failed once, until another job succeeds', async () => {
  const { add, failingAfter } = await openQueue({ backoffMs: 3_600_000 });
  await add(1, 0);
  await failingAfter(2);
  await add(20, 1);
  expect(await failingAfter(61)).toMatchObject({ attempts: 1 });
  await add(1, 0);
  expect(await failingAfter(120)).toBeUndefined();
});

it('finds a failing job behind many that are due much later', async () => {
  const { queue, failingAfter } = await openQueue();
  await queue.addMany(Array.from({ length: 200 }, (_, index) => ({ input: 0, id: `a${index}`, delayMs: 86_400_000 })));
  await queue.add(1000, { id: 'z' });
  expect(await failingAfter(70)).toMatchObject({ id: 'z' });
});

it('does not count postponements as failures', async () => {
  const { app, runSeconds } = await openIncident();
  const queue = app.jobs.queue('polls');
  queue.work(() => Promise.reject(new RetryLaterError({ delayMs: 1000 })));
  await queue.add(1);
  await runSeconds(90);
  expect(await queue.health()).not.toHaveProperty('failing');
});

it('reports both `failing` and `backlog` for a queue that has both problems', async () => {
  const { queue, add, runSeconds } = await openQueue();
  await add(1, 1000);
  await runSeconds(75);
  const report = { name: 'mail', ...(await queue.counts()), ...(await queue.health()), overdueSchedule: null };
  expect(problemsOf({ ...report, oldestDueMs: 3_600_000 }).map(({ reason }) => reason)).toEqual(['failing', 'backlog']);
});

it('does not report ordinary retries in a queue that keeps no done jobs', async () => {
  const { app, runSeconds } = await openIncident();
  const queue = app.jobs.queue<number>('mail', { backoffMs: 600_000, keep: { done: { maxCount: 0 } } });
  queue.work(({ input }) => (input % 2 === 0 ? Promise.reject(new Error('busy')) : undefined));
  await queue.addMany(Array.from({ length: 50 }, (_, input) => ({ input, delayMs: input * 1000 })));
  await runSeconds(90);
  expect(await queue.counts()).toMatchObject({ done: 0, delayed: 25 });
  expect(await queue.health()).not.toHaveProperty('failing');
});

it('reports many jobs that have failed four times in a queue without done jobs', async () => {
  const { add, failingAfter } = await openQueue({ backoffMs: 10_000 });
  await add(5, 1000);
  expect(await failingAfter(72)).toBeDefined();
});

it('reports jobs that keep losing their workers, but not after two crashes', async () => {
  const { app, runSeconds } = await openIncident();
  const queue = app.jobs.queue<number>('mail');
  const worker = queue.work(() => {});
  await queue.add(0);
  await runSeconds(1);
  await worker.close();
  await queue.addMany(Array.from({ length: 20 }, (_, input) => ({ input })));
  const reported = [];
  for (const id of ['a', 'b', 'c', 'd']) {
    await app.jobs.engine.claim('mail', { id, isRepeat: false, maxJobs: 20, ttlMs: 30_000, limits: {} });
    await runSeconds(31);
    reported.push((await queue.health()).failing?.attempts);
  }
  expect(reported).toEqual([undefined, undefined, undefined, 3]);
});

it('reports a job that keeps timing out', async () => {
  const { app, runSeconds } = await openIncident();
  const queue = app.jobs.queue('mail', { timeoutMs: 1000 });
  queue.work(({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))));
  await queue.add(1, { id: 'a' });
  await runSeconds(75);
  expect((await queue.health()).failing).toMatchObject({ id: 'a' });
});

const failedJob = (id: string, attempts: number, runAt = 200_000) =>
  ({ id, attempts, runAt, addedAt: 0, state: 'waiting', outcome: '{"error":{"message":"down"}}' }) as StoredJob;

it.each([
  ['keep failing after the last success', 2, 200_000, 1000, true],
  ['wait behind a backlog after one failure', 1, 2000, 1000, true],
  ['fail while another has just succeeded', 2, 200_000, 99_000, false],
])(
  '`judgeFailures` decides whether a queue is failing from twenty old jobs that %s',
  (_, attempts, runAt, succeededAt, isFailing) => {
    const failed = Array.from({ length: 20 }, (_, id) => failedJob(`${id}`, attempts, runAt));
    expect(judgeFailures(failed, succeededAt, 100_000) !== undefined).toBe(isFailing);
  },
);

it('names the job that has failed most', () => {
  expect(judgeFailures([failedJob('a', 1), failedJob('b', 10)], 0, 0)).toMatchObject({ id: 'b' });
});
