import { expect, onTestFinished } from 'vitest';
import { FinalError, RetryLaterError } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { VirtualClock } from 'quorate/testing';
import { decideRetry } from '../../../src/core/waiting/retry-decision.ts';
import { judgeFailures } from '../../../src/services/jobs/failing.ts';
import { examineQueues } from '../../../src/services/jobs/problems.ts';
import { drive } from '../../services/jobs/drive.ts';
import type { OrderedRows } from './order.ts';

function queueWithoutWorker() {
  const clock = new VirtualClock(0, 1.8e12);
  const jobs = memoryJobs({ clock });
  onTestFinished(() => drive(clock, jobs.close()));
  const examine = async () => (await drive(clock, examineQueues(jobs.engine, new AbortController().signal)))[0]!;
  return { clock, engine: jobs.engine, queue: jobs.queue('q'), examine };
}

export default {
  jobs: {
    'a `FinalError` wins over a `RetryLaterError` in the same cause chain'(inOrder) {
      const [outer, cause] = inOrder<Error>(new FinalError('no such card'), new RetryLaterError({ delayMs: 5 }));
      const verdict = decideRetry(Object.assign(outer, { cause }), 1, { backoffMs: 1, maxBackoffMs: 1 });
      expect(verdict).toMatchObject({ isDead: true, postponeMs: undefined });
    },

    async '`oldestDueMs` reports the older of an expired lease and an unclaimed job'(inOrder) {
      const { clock, engine, queue, examine } = queueWithoutWorker();
      const [ttlMs, delayMs] = inOrder(10_000, 40_000);
      await drive(clock, Promise.all([queue.add('claimed'), queue.add('unclaimed', { delayMs })]));
      await drive(clock, engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs, limits: {} }));
      await clock.run(60_000);
      expect((await examine()).oldestDueMs).toBeCloseTo(50_000, -3);
    },

    async 'a queue reports the schedule that is most overdue'(inOrder) {
      const { clock, queue, examine } = queueWithoutWorker();
      const periods = inOrder(10_000, 100_000);
      for (const [at, everyMs] of periods.entries())
        await drive(
          clock,
          queue.schedule(`s${at}`, { everyMs }).then((schedule) => schedule.close()),
        );
      await clock.run(600_000);
      expect((await examine()).overdueSchedule?.name).toBe(`s${periods.indexOf(10_000)}`);
    },

    'a retry waits for the longer of its backoff and the delay that the error asks for'(inOrder) {
      const [plannedMs, retryAfterMs] = inOrder(9000, 2000);
      const rules = { backoffMs: 1, maxBackoffMs: 1, pausesMs: [plannedMs] };
      expect(decideRetry(Object.assign(new Error('busy'), { retryAfterMs }), 1, rules).backoffMs).toBe(9000);
    },

    'a failing queue is reported by the job with the most failures'(inOrder) {
      const jobs = inOrder(12, 1).map((attempts) => ({
        id: `${attempts} failures`,
        attempts,
        state: 'waiting',
        addedAt: 0,
        runAt: 0,
        outcome: null,
      }));
      expect(judgeFailures(jobs as never, 0, 1000)).toMatchObject({ id: '12 failures', attempts: 12 });
    },
  },
} satisfies OrderedRows;
