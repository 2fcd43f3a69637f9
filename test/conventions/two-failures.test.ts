// When two different things go wrong at once, the result must reflect the worse one, whichever comes first.
import { describe, expect, it, onTestFinished } from 'vitest';
import { QuorateError } from 'quorate/core';
import { FinalError, RetryLaterError } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { memoryStreams } from 'quorate/stream';
import { VirtualClock } from 'quorate/testing';
import { sleep } from '../../src/base/waiting/index.js';
import { decideRetry } from '../../src/base/waiting/retry-decision.js';
import { examineQueues } from '../../src/services/jobs/problems.js';
import { SLOW_MS } from '../../src/services/stream/append-queue.js';
import { drive } from '../services/jobs/drive.js';

describe.each(['first', 'last'])('two simultaneous failures, with the worse one %s', (position) => {
  const inOrder = <const Value>(worse: Value, milder: Value): [Value, Value] =>
    position === 'first' ? [worse, milder] : [milder, worse];

  it('an append has the outcome `unknown` if one partition reports `unknown` and another `failed`', async () => {
    const clock = new VirtualClock();
    await using streams = memoryStreams({ clock, onError() {} });
    const events = streams.stream('events', { versioned: true, partitions: 64 });
    await drive(clock, events.status());
    streams.engine.append = async (_, appends) => {
      if (appends.length === 1) {
        const outcome = appends[0]!.records[0]!.key as 'unknown' | 'failed';
        throw new QuorateError('internal', 'the partition is broken', { outcome });
      }
      await sleep(clock, SLOW_MS); // so the retry has one request for each partition
      throw new QuorateError('unavailable', 'nothing was sent', { outcome: 'failed' });
    };
    const keys = inOrder('unknown', 'failed');
    const writes = Promise.allSettled(keys.map((key) => events.write({ key, data: 1 }, { expected: 0 }, true)));
    const results = await drive(clock, writes, 100);
    expect(results[keys.indexOf('unknown')]).toMatchObject({ reason: { code: 'internal', outcome: 'unknown' } });
  });

  it('a `FinalError` wins over a `RetryLaterError` in the same cause chain', () => {
    const [outer, cause] = inOrder<Error>(new FinalError('no such card'), new RetryLaterError({ delayMs: 5 }));
    const verdict = decideRetry(Object.assign(outer, { cause }), 1, { backoffMs: 1, maxBackoffMs: 1 });
    expect(verdict).toMatchObject({ isDead: true, postponeMs: undefined });
  });

  function queueWithoutWorker() {
    const clock = new VirtualClock(0, 1.8e12);
    const jobs = memoryJobs({ clock });
    onTestFinished(() => drive(clock, jobs.close()));
    const examine = async () => (await drive(clock, examineQueues(jobs.engine, new AbortController().signal)))[0]!;
    return { clock, engine: jobs.engine, queue: jobs.queue('q'), examine };
  }

  it('`oldestDueMs` reports the older of an expired lease and an unclaimed job', async () => {
    const { clock, engine, queue, examine } = queueWithoutWorker();
    const [ttlMs, delayMs] = inOrder(10_000, 40_000);
    await drive(clock, Promise.all([queue.add('claimed'), queue.add('unclaimed', { delayMs })]));
    await drive(clock, engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs, limits: {} }));
    await clock.run(60_000);
    expect((await examine()).oldestDueMs).toBeCloseTo(50_000, -3);
  });

  it('a queue reports the schedule that is most overdue', async () => {
    const { clock, queue, examine } = queueWithoutWorker();
    const periods = inOrder(10_000, 100_000);
    for (const [at, everyMs] of periods.entries())
      await drive(
        clock,
        queue.schedule(`s${at}`, { everyMs }).then((schedule) => schedule.close()),
      );
    await clock.run(600_000);
    expect((await examine()).overdueSchedule?.name).toBe(`s${periods.indexOf(10_000)}`);
  });
});
