/**
 * Counts the work that job queues cause on their servers. Idle cost has a limit, and the cost of a job does not grow
 * with the history. With `TEST_BUDGET=thorough`, the history has 100,000 jobs.
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { sleepInBackground } from '../../src/core/waiting/index.ts';
import type { Jobs, JobsOptions, Queue } from '../../src/entries/jobs.ts';
import { budget } from '../support/budget.ts';
import { costOfOne, fastClock, growthOf, idleCost } from '../support/cost.ts';
import { isInstalled } from '../support/servers/installed.ts';
import { until } from '../support/until.ts';
import * as engines from './cost/engines.ts';

interface Row {
  readonly name: string;
  readonly needs?: Parameters<typeof isInstalled>[0];
  readonly start: () => Promise<engines.MeteredEngine>;
  readonly hasSnapshots?: true;
  /** One each for the add, the claim and the completion. PostgreSQL adds a NOTIFY, which jobs may share. */
  readonly requestsPerJob?: number;
}

const ROWS: readonly Row[] = [
  {
    name: 'PostgreSQL',
    needs: 'postgres',
    start: () => engines.postgres('sql'),
    hasSnapshots: true,
    requestsPerJob: 4,
  },
  { name: 'PostgreSQL behind PgBouncer', needs: 'postgres', start: () => engines.postgres('pooler') },
  { name: 'MariaDB', needs: 'mariadb', start: engines.mariadb, hasSnapshots: true },
  { name: 'SQLite', start: engines.sqlite },
  { name: 'Redis', needs: 'redis', start: engines.redis, requestsPerJob: 3 },
  { name: 'the embedded engine', start: engines.embedded },
];

const HISTORY = budget(3000, 100_000);
const TIMEOUT_MS = 1_200_000;
const KEEP_ALL = { keep: { done: { maxAgeMs: Infinity, maxCount: 1_000_000 } } };

/** Adds jobs and runs them, a thousand at a time. */
async function runJobs(queue: Queue, count: number): Promise<void> {
  await using worker = queue.work(() => {}, { concurrency: 1000, ttlMs: 600_000 });
  for (let added = 0; added < count; added += 1000) {
    const jobs = await queue.addMany(Array.from({ length: 1000 }, (_, input) => ({ input })));
    await queue.result(jobs.at(-1)!.id);
  }
  await until(async () => worker.status().done === count);
}

let claims = 0;

/** Makes the calls of one job's life without a worker, whose timers would add requests. */
async function runOneJob({ engine }: Jobs, queue: Queue): Promise<void> {
  const { id } = await queue.add(0);
  const claim = { id: `claim-${claims++}`, isRepeat: false, maxJobs: 1, ttlMs: 600_000, limits: {} };
  await engine.claim(queue.name, claim);
  expect(await engine.settle(queue.name, [{ id, claim: claim.id, type: 'done' }])).toEqual([true]);
}

for (const row of ROWS)
  describe.runIf(row.needs === undefined || isInstalled(row.needs))(row.name, { timeout: TIMEOUT_MS }, () => {
    let engine: engines.MeteredEngine;
    beforeAll(async () => void (engine = await row.start()), 60_000);
    afterAll(() => engine.stop());

    async function open(options: JobsOptions = {}): Promise<Jobs> {
      const jobs = await engine.jobs!({ timeoutMs: TIMEOUT_MS, log: () => {}, ...options });
      onTestFinished(() => jobs.close());
      return jobs;
    }

    /** Measures a job first, and after each step. Expects no count to double. */
    async function expectSteadyCost(
      name: string,
      steps: Record<string, (queue: Queue, jobs: Jobs) => Promise<unknown>>,
    ) {
      const jobs = await open();
      const queue = jobs.queue(name, KEEP_ALL);
      const first = await costOfOne(engine.meter, () => runOneJob(jobs, queue));
      expect(first.requests).toBeGreaterThan(0);
      for (const [name, step] of Object.entries(steps)) {
        await step(queue, jobs);
        const later = await costOfOne(engine.meter, () => runOneJob(jobs, queue));
        // A known limit: a claim on PostgreSQL reads the dead rows that a snapshot keeps from being vacuumed.
        const isExempt = name === 'snapshot' && engine.vacuum !== undefined;
        expect.soft(growthOf(first, isExempt ? { ...later, reads: 0 } : later), name).toEqual([]);
      }
    }

    it.runIf(row.requestsPerJob)('adds, claims and completes a lone job with one request each', async () => {
      const jobs = await open();
      const queue = jobs.queue('lone', KEEP_ALL);
      const { requests } = await costOfOne(engine.meter, () => runOneJob(jobs, queue));
      expect(requests).toBeLessThanOrEqual(row.requestsPerJob!);
    });

    it('runs a job at the same cost after a history, with much kept, and after refused calls', async () => {
      await expectSteadyCost('history', {
        kept: (queue) => runJobs(queue, HISTORY).then(() => engine.vacuum?.()),
        async refused(queue, jobs) {
          await queue.add(0, { id: 'later', delayMs: TIMEOUT_MS });
          const full = jobs.queue(queue.name, { ...KEEP_ALL, maxJobs: 1 });
          for (let count = 0; count < 100; count++) await expect(full.add(0)).rejects.toThrow('unfinished jobs');
        },
      });
    });

    it('polls an idle queue every `pollMs`, and neither reads its kept jobs nor rewrites its running ones', async () => {
      const clock = fastClock(10);
      const queue = (await open({ clock, pollMs: 5000 })).queue('history', KEEP_ALL);
      const worker = queue.work(({ signal }) => sleepInBackground(clock, Infinity, signal), {
        concurrency: 21,
        ttlMs: 3_600_000,
        drainMs: 0,
      });
      await queue.addMany(Array.from({ length: 20 }, (_, input) => ({ input })));
      await until(async () => worker.status().running === 20);
      await sleepInBackground(clock, 10_000);
      const cost = await idleCost(engine.meter, clock);
      expect(cost.requests).toBeLessThanOrEqual(2.5);
      expect(cost.reads).toBeLessThanOrEqual(100);
      expect(cost.bytesWritten).toBeLessThanOrEqual(500);
    });

    it.runIf(row.hasSnapshots)('runs a job at the same cost beside an old snapshot', async () => {
      const end = await engine.holdSnapshot!();
      onTestFinished(async () => void (await end()));
      await expectSteadyCost('snapshot', { snapshot: (queue) => runJobs(queue, HISTORY) });
    });
  });
