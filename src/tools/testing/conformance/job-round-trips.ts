/**
 * Cases which check that actions are reversible: after a cancel and a retry, for example, jobs keep their original order
 * and due times. All but the last need the capability `roundTrips`.
 */
import type { JobEngine } from '../../../services/jobs/engine.ts';
import { assertEqual, skipUnless, described, type ConformanceCase } from './case.ts';
import { HOUR, numberedIds, type JobFixture, type JobTest } from './job-fixture.ts';
import { parent } from './job-data.ts';

type RoundTripTest = (
  name: string,
  run: (fixture: JobFixture, engine: Required<JobEngine>) => Promise<void>,
) => ConformanceCase;

export function roundTripCases(test: JobTest): ConformanceCase[] {
  const ifCapable: RoundTripTest = (name, run) =>
    test(`${name}, if it has roundTrips`, async (f) => {
      skipUnless(f.engine.caps.roundTrips === true, 'roundTrips');
      for (const method of ['cancel', 'upsert'] as const) skipUnless(f.engine[method] !== undefined, method);
      await run(f, f.engine as Required<JobEngine>);
    });
  return [...[singleJobCases, jobTreeCases].flatMap((cases) => cases(ifCapable)), returnedJobsCase(test)];
}

/** A worker returns its prefetched jobs in any order, and they must not fall behind jobs that were added since. */
function returnedJobsCase(test: JobTest): ConformanceCase {
  return test('keeps the position of a returned job', async (f) => {
    const children = { group: 'returned', jobs: f.jobs('child') };
    await f.add('plain', { id: 'keyed', key: 'k' }, { id: 'parent', children });
    const claimed = await f.claimOnly(['plain', 'keyed', 'child']);
    await f.add('later');
    for (const job of [...claimed].reverse())
      await f.settle(job, { type: 'retry', delayMs: 0, isUncounted: true, keepsRunAt: true });
    for (const { id, runAt } of claimed) {
      const [next] = await f.take(1);
      assertEqual(
        'the id, runAt and attempts of the next job',
        [next?.id, next?.runAt, next?.attempts],
        [id, runAt, 1],
      );
    }
  });
}

function singleJobCases(test: RoundTripTest): ConformanceCase[] {
  return [
    test('keeps due times and key order through pause, cancel, retry and resume', async (f, engine) => {
      await f.add('postponed', 'failed');
      for (const job of await f.take(2))
        await f.settle(job, { type: 'retry', delayMs: HOUR, isUncounted: job.id === 'postponed' });
      await f.add({ id: 'delayed', delayMs: HOUR });
      await f.add(...numberedIds(3).map((id) => ({ id, key: 'k', delayMs: id === '2' ? HOUR : 0 })));
      const delayedJobs = await Promise.all(['postponed', 'delayed', '2'].map((id) => f.assertJob(id, {})));
      const ids = ['postponed', 'failed', 'delayed', ...numberedIds(3)];
      await engine.setPaused(f.queue, true);
      await engine.cancel(f.queue, ids, 'dead');
      await engine.retry(f.queue, ids);
      await f.assertNone();
      await engine.setPaused(f.queue, false);
      for (const due of [['failed', '0'], ['1'], []]) await f.finish(await f.claimOnly(due));
      for (const { id, runAt } of delayedJobs) await f.assertJob(id, { state: 'waiting', runAt });
    }),
    ...(['retry', 'renew'] as const).map((type) =>
      test(`applies a lowered keyConcurrency to ${type === 'retry' ? 'retries' : 'expired leases'}`, async (f) => {
        await f.add(...numberedIds(3).map((id) => ({ id, key: 'k' })));
        const settlement = { type, delayMs: 0, ttlMs: 1 };
        for (const job of await f.claimOnly(numberedIds(3), { keyConcurrency: 3 })) await f.settle(job, settlement);
        await f.pass(2);
        const claims = await Promise.all([f.engine, f.other].map((engine) => f.claim({ maxJobs: 2 }, engine)));
        const claimed = claims.flatMap(({ jobs }) => jobs);
        if (claimed.length === 0) claimed.push(...(await f.take(1)));
        assertEqual('the number of jobs that start', claimed.length, 1);
        await f.add('unrelated');
        await f.claimOnly(['unrelated']);
        await f.finish(claimed);
        await f.take(2, { limits: { keyConcurrency: 2 } });
      }),
    ),
    described(
      '`upsert` never deduplicates against a job that has already run, or whose id the user chose.',
      test('never takes a job that has run or has its own id for a duplicate', async (f, engine) => {
        await f.add({ id: 'ran', key: 'a' });
        await f.finish([await f.claimNext('ran')], 'dead');
        await engine.retry(f.queue, ['ran']);
        await f.add({ id: 'named', key: 'b', meta: '{"hasOwnId":true}' });
        for (const ifWaiting of ['replace', 'keep'] as const) {
          const jobs = f.jobs({ id: 'a', key: 'a' }, { id: 'b', key: 'b' }).map((job) => ({ ...job, ifWaiting }));
          assertEqual(`the ids with ${ifWaiting}`, await engine.upsert(f.queue, jobs), ['a', 'b']);
          await engine.remove(f.queue, ['a', 'b']);
        }
      }),
    ),
  ];
}

function jobTreeCases(test: RoundTripTest): ConformanceCase[] {
  const keys = { 'no key': [null, null], 'one key': ['k', 'k'], 'a key at both ends': ['k', null] } as const;
  return [
    ...Object.entries(keys).map(([name, [key, middleKey]]) =>
      test(`runs a tree with ${name} bottom-up after retries in any order`, async (fixture, engine) => {
        // In each `order`, a digit is a job id, and a space separates the calls of `retry`.
        for (const [index, order] of ['012', '210', '201', '0 2 1', '1 0 2', '1 2 0', '0'].entries()) {
          const f = fixture.withQueue(String(index));
          await f.add({ ...parent(f, '2', { ...parent(f, '1', { id: '0', key }), key: middleKey }), key });
          const calls = order.split(' ').map((ids) => ids.split(''));
          await engine.cancel(f.queue, calls.flat(), 'dead');
          for (const ids of calls) await engine.retry(f.queue, ids);
          for (const id of numberedIds(3)) await f.finish(await f.claimOnly([id]));
        }
      }),
    ),
    described(
      'A parent keeps its position in its key while it waits for a retried child in another queue.',
      test('keeps the place of a parent that waits for a retried child in another queue', async (f, engine) => {
        const otherQueue = f.withQueue('x');
        await f.add(
          { ...parent(f, 'p', ...otherQueue.jobs({ id: 'child', key: 'k' })), key: 'k' },
          { id: 'last', key: 'k' },
        );
        await engine.cancel(otherQueue.queue, ['child'], 'dead');
        await engine.retry(otherQueue.queue, ['child']);
        await f.assertNone();
        await otherQueue.settle(await otherQueue.claimNext('child'), { type: 'done', outcome: 'good' });
        await f.claimOnly(['p']);
        assertEqual('outcomes', await engine.childOutcomes(f.queue, 'p', 0), [{ state: 'done', outcome: 'good' }]);
      }),
    ),
  ];
}
