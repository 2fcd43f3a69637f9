import * as api from '@opentelemetry/api';
import { describe, expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { jobMetrics, Metrics, workerMetrics, type CountingOptions } from '../../../src/entries/metrics.ts';
import { retryDead } from '../../../src/services/jobs/operate.ts';
import { claimOf } from '../../services/jobs/embedded/job-builders.ts';
import { QueuesFixture } from '../queues.ts';
import { Traces } from './real-opentelemetry.ts';

const linesOf = (metrics: Metrics): string[] =>
  metrics
    .render()
    .body.split('\n')
    .filter((line) => /^quorate_(jobs|worker)/.test(line));

describe('jobMetrics', () => {
  async function measured(scene: QueuesFixture, options?: CountingOptions): Promise<[Metrics, errors: unknown[]]> {
    const [metrics, errors] = [new Metrics(), [] as unknown[]];
    metrics.add(jobMetrics(scene.jobs, { clock: scene.clock, onError: (error) => errors.push(error), ...options }));
    await scene.clock.run(0);
    return [metrics, errors];
  }

  it('exports the counts of each queue without querying the engine on a scrape', async () => {
    const scene = new QueuesFixture();
    const mail = await scene.addDeadJobs('mail', [1]);
    await scene.within(3000, mail.addMany([{ input: 1 }, { input: 2, delayMs: 60_000 }]));
    const [metrics] = await measured(scene);
    await scene.within(500, mail.pause());
    expect(linesOf(metrics)).toEqual([
      'quorate_jobs_up 1',
      'quorate_jobs_counts_age_seconds 0.5',
      'quorate_jobs{queue="mail",state="waiting"} 2',
      'quorate_jobs{queue="mail",state="running"} 0',
      'quorate_jobs{queue="mail",state="done"} 0',
      'quorate_jobs{queue="mail",state="dead"} 1',
      'quorate_jobs_delayed{queue="mail"} 1',
      'quorate_jobs_oldest_seconds{queue="mail"} 3',
      'quorate_jobs_paused{queue="mail"} 0',
      'quorate_jobs_unattended_seconds{queue="mail"} 3',
      'quorate_jobs_blocked_seconds{queue="mail"} 0',
      'quorate_jobs_schedule_overdue_seconds{queue="mail"} 0',
    ]);
    expect(scene.reads).toBe(1);
    await scene.clock.run(10_000);
    expect(linesOf(metrics)).toContain('quorate_jobs_paused{queue="mail"} 1');
  });

  it('`quorate_jobs_failed` counts a failed job until it is retried, and excludes cancelled jobs', async () => {
    const scene = new QueuesFixture();
    await using jobs = memoryJobs();
    const mail = jobs.queue('mail');
    const ids = Array.from({ length: 200 }, (_, at) => `${at}`);
    await mail.addMany(ids.map((id) => ({ id, input: 1 })));
    await jobs.engine.claim('mail', claimOf('c'));
    await jobs.engine.settle('mail', [{ id: '0', claim: 'c', type: 'dead' }]);
    await mail.cancel(ids);
    const metrics = new Metrics();
    metrics.add(jobMetrics(jobs, { clock: scene.clock }));
    await expect
      .poll(() => scene.clock.run(0).then(() => linesOf(metrics)))
      .toContain('quorate_jobs_failed{queue="mail"} 1');
    expect(await retryDead(mail)).toBe(1);
    await scene.clock.run(10_000);
    await expect.poll(() => linesOf(metrics)).toContain('quorate_jobs_failed{queue="mail"} 0');
  });

  it.each([
    ['refuses', () => Promise.reject(new QuorateError('unavailable', 'connection refused')), 10_001],
    ['hangs', () => new Promise(() => {}), 30_001],
  ])('omits the counts and calls `onError` while the engine %s', async (_, before, ms) => {
    const scene = new QueuesFixture();
    await scene.jobs.queue('mail').pause();
    const [metrics, errors] = await measured(scene);
    const working = scene.before;
    scene.before = before;
    await scene.clock.run(ms);
    expect([linesOf(metrics), errors.length]).toEqual([['quorate_jobs_up 0'], 1]);
    scene.before = working;
    await scene.clock.run(10_000);
    expect(linesOf(metrics)).toContain('quorate_jobs_up 1');
  });

  it('omits stale counts after a long process freeze', async () => {
    const scene = new QueuesFixture();
    const [metrics] = await measured(scene);
    scene.clock.advance(50_001);
    expect(linesOf(metrics)).toEqual(['quorate_jobs_up 0']);
  });

  it.each(['its signal', 'close'])('ends without an error when stopped by %s', async (end) => {
    const [scene, controller] = [new QueuesFixture(), new AbortController()];
    const [metrics, errors] = await measured(scene, { signal: controller.signal });
    if (end === 'close') await scene.jobs.close();
    else controller.abort();
    await scene.clock.run(60_000);
    expect([linesOf(metrics), errors]).toEqual([['quorate_jobs_up 0'], []]);
    expect(scene.reads).toBeLessThanOrEqual(2);
  });
});

it('workerMetrics counts attempts, and how long they waited and ran', async () => {
  const scene = new QueuesFixture();
  const mail = scene.jobs.queue<boolean>('mail', { maxAttempts: 2, backoffMs: 0 });
  await scene.within(5000, mail.add(true));
  const metrics = new Metrics();
  const worker = mail.work(({ input }) => (input ? sleep(scene.clock, 2000) : Promise.reject(new Error('no'))));
  metrics.add(workerMetrics(worker));
  await scene.clock.run(1000);
  expect(linesOf(metrics)).toContain('quorate_worker_running 1');
  await scene.clock.run(1000);
  await scene.within(1000, mail.add(false));
  expect(linesOf(metrics).filter((line) => !line.includes('_bucket'))).toEqual([
    'quorate_worker_running 0',
    'quorate_worker_attempts_total{outcome="done"} 1',
    'quorate_worker_attempts_total{outcome="retried"} 1',
    'quorate_worker_attempts_total{outcome="dead"} 1',
    'quorate_worker_attempts_total{outcome="lost"} 0',
    'quorate_worker_wait_duration_seconds_sum 5',
    'quorate_worker_wait_duration_seconds_count 3',
    'quorate_worker_run_duration_seconds_sum 2',
    'quorate_worker_run_duration_seconds_count 3',
  ]);
});

describe('job spans', () => {
  it('traces a job from `add` through each attempt into the handler', async () => {
    const [scene, traces] = [new QueuesFixture(), new Traces()];
    const mail = scene.jobs.queue('mail', { backoffMs: 0 });
    mail.work(async ({ attempt }) => {
      if (attempt === 1) throw new Error('no such address');
      await traces.within('smtp', async () => {});
    });
    await scene.within(
      10,
      traces.within('checkout', () => mail.add(1, { id: 'a' })),
    );
    expect(traces.paths('smtp')).toEqual(['checkout > send mail > process mail > smtp']);
    const about = { 'messaging.system': 'quorate', 'messaging.destination.name': 'mail', 'messaging.message.id': 'a' };
    expect(traces.spans.filter(({ name }) => name.endsWith('mail'))).toMatchObject([
      { kind: api.SpanKind.PRODUCER, attributes: { ...about, 'messaging.operation.type': 'send' } },
      {
        kind: api.SpanKind.CONSUMER,
        attributes: { ...about, 'messaging.operation.type': 'process', 'quorate.job.attempt': 1 },
        status: { code: api.SpanStatusCode.ERROR, message: 'no such address' },
        events: [{ name: 'exception' }],
      },
      { attributes: { 'quorate.job.attempt': 2 }, status: { code: api.SpanStatusCode.UNSET } },
    ]);
  });

  it('keeps the traces of batched calls separate, and traces child jobs', async () => {
    const [scene, traces] = [new QueuesFixture(), new Traces()];
    const mail = scene.jobs.queue('mail');
    mail.work(() => {});
    const a = traces.within('a', () => mail.add(1, { children: [mail.child(2)] }));
    const b = traces.within('b', () => mail.addMany([{ input: 3 }, { input: 4 }]));
    await scene.within(10, Promise.all([a, b]));
    expect(traces.paths('process mail').sort()).toEqual(
      [...'aabb'].map((root) => `${root} > send mail > process mail`),
    );
    expect(traces.spans.filter(({ attributes }) => attributes['messaging.batch.message_count'] === 2)).toHaveLength(1);
  });

  it('marks the span with the abort reason, even if the handler never returns', async () => {
    const [scene, traces] = [new QueuesFixture(), new Traces()];
    const mail = scene.jobs.queue('mail', { timeoutMs: 100, maxAttempts: 1 });
    mail.work(() => new Promise(() => {}));
    await scene.within(2000, mail.add(1));
    expect(traces.spans.at(-1)).toMatchObject({ name: 'process mail', attributes: { 'error.type': 'timeout' } });
  });

  it('stores no trace context while tracing is off, so the job starts a new trace', async () => {
    const scene = new QueuesFixture();
    const mail = scene.jobs.queue('mail');
    await scene.within(1, mail.add(1, { id: 'a' }));
    expect((await scene.engine.get('mail', 'a'))?.meta).not.toContain('trace');
    const traces = new Traces();
    await traces.within('start', async () => mail.work(() => {}));
    await scene.clock.run(10);
    expect(traces.paths('process mail')).toEqual(['process mail']);
  });
});

it('`quorate_jobs_starved_seconds` reports the wait of a due job behind a delayed job of its key', async () => {
  const { clock } = new QueuesFixture();
  await using jobs = memoryJobs({ clock });
  await jobs.queue('mail').addMany([1e9, 0].map((delayMs) => ({ input: 1, key: 'k', delayMs })));
  await clock.run(3000);
  const metrics = new Metrics();
  metrics.add(jobMetrics(jobs, { clock }));
  await clock.run(0);
  expect(linesOf(metrics)).toContain('quorate_jobs_starved_seconds{queue="mail"} 3');
});

it('`jobMetrics` does not reread old pages of dead jobs at each count', async () => {
  const { clock } = new QueuesFixture();
  await using jobs = memoryJobs({ clock });
  const ids = Array.from({ length: 150 }, (_, at) => `${at}`);
  await jobs.queue('mail').addMany(ids.map((id) => ({ id, input: 1 })));
  await jobs.queue('mail').cancel(ids);
  const list = vi.spyOn(jobs.engine, 'list');
  new Metrics().add(jobMetrics(jobs, { clock }));
  await clock.run(25_000);
  expect(list.mock.calls.filter(([, { state, after }]) => state === 'dead' && after !== null)).toHaveLength(1);
});
