import { expect, it } from 'vitest';
import { RetryLaterError, type QueueOptions } from 'quorate/jobs';
import { problemsOf } from '../../../src/services/jobs/problems.js';
import { openIncident } from '../../tools/inspect/incident.js';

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

it('reports a backlog beside a failing job', async () => {
  const { queue, add, runSeconds } = await openQueue();
  await add(1, 1000);
  await runSeconds(75);
  const report = { name: 'mail', ...(await queue.counts()), ...(await queue.health()), overdueSchedule: null };
  expect(problemsOf({ ...report, oldestDueMs: 3_600_000 }).map(({ reason }) => reason)).toEqual(['failing', 'backlog']);
});
