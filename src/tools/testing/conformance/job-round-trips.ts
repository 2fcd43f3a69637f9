/** Cases for the capability `roundTrips`: after a change is undone, jobs run as they would have without it. */
import type { JobEngine } from '../../../services/jobs/engine.js';
import { same, skipUnless, type ConformanceCase } from './case.js';
import { HOUR, numbers, type JobBench, type JobTest } from './job-bench.js';
import { parent } from './job-data.js';

type TripTest = (name: string, run: (bench: JobBench, engine: Required<JobEngine>) => Promise<void>) => ConformanceCase;

export function roundTripCases(test: JobTest): ConformanceCase[] {
  const ifCapable: TripTest = (name, run) =>
    test(`${name}, if it has roundTrips`, async (b) => {
      skipUnless(b.engine.caps.roundTrips === true, 'roundTrips');
      for (const method of ['cancel', 'upsert'] as const) skipUnless(b.engine[method] !== undefined, method);
      await run(b, b.engine as Required<JobEngine>);
    });
  return [singleJobs, trees].flatMap((cases) => cases(ifCapable));
}

function singleJobs(test: TripTest): ConformanceCase[] {
  return [
    test('keeps due times and key order through pause, cancel, retry and resume', async (b, engine) => {
      await b.add('postponed', 'failed');
      for (const job of await b.take(2))
        await b.settle(job, { type: 'retry', delayMs: HOUR, isUncounted: job.id === 'postponed' });
      await b.add({ id: 'delayed', delayMs: HOUR });
      await b.add(...numbers(3).map((id) => ({ id, key: 'k', delayMs: id === '2' ? HOUR : 0 })));
      const later = await Promise.all(['postponed', 'delayed', '2'].map((id) => b.has(id, {})));
      const ids = ['postponed', 'failed', 'delayed', ...numbers(3)];
      await engine.setPaused(b.queue, true);
      await engine.cancel(b.queue, ids, 'dead');
      await engine.retry(b.queue, ids);
      await b.none();
      await engine.setPaused(b.queue, false);
      for (const due of [['failed', '0'], ['1'], []]) await b.finish(await b.only(due));
      for (const { id, runAt } of later) await b.has(id, { state: 'waiting', runAt });
    }),
    ...(['retry', 'renew'] as const).map((type) =>
      test(`applies a lowered keyConcurrency to ${type === 'retry' ? 'retries' : 'expired leases'}`, async (b) => {
        await b.add(...numbers(3).map((id) => ({ id, key: 'k' })));
        const settlement = { type, delayMs: 0, ttlMs: 1 };
        for (const job of await b.only(numbers(3), { keyConcurrency: 3 })) await b.settle(job, settlement);
        await b.pass(2);
        const claims = await Promise.all([b.engine, b.other].map((engine) => b.claim({ maxJobs: 2 }, engine)));
        const held = claims.flatMap(({ jobs }) => jobs);
        if (held.length === 0) held.push(...(await b.take(1)));
        same('the number of jobs that start', held.length, 1);
        await b.add('unrelated');
        await b.only(['unrelated']);
        await b.finish(held);
        await b.take(2, { limits: { keyConcurrency: 2 } });
      }),
    ),
    test('never takes a job that has run or has its own id for a duplicate', async (b, engine) => {
      await b.add({ id: 'ran', key: 'a' });
      await b.finish([await b.next('ran')], 'dead');
      await engine.retry(b.queue, ['ran']);
      await b.add({ id: 'named', key: 'b', meta: '{"hasOwnId":true}' });
      for (const ifWaiting of ['replace', 'keep'] as const) {
        const jobs = b.jobs({ id: 'a', key: 'a' }, { id: 'b', key: 'b' }).map((job) => ({ ...job, ifWaiting }));
        same(`the ids with ${ifWaiting}`, await engine.upsert(b.queue, jobs), ['a', 'b']);
        await engine.remove(b.queue, ['a', 'b']);
      }
    }),
  ];
}

function trees(test: TripTest): ConformanceCase[] {
  const keys = { 'no key': [null, null], 'one key': ['k', 'k'], 'a key at both ends': ['k', null] } as const;
  return [
    ...Object.entries(keys).map(([name, [key, middleKey]]) =>
      test(`runs a tree with ${name} bottom-up after retries in any order`, async (bench, engine) => {
        // A digit is a job, and a space separates calls.
        for (const [at, order] of ['012', '210', '201', '0 2 1', '1 0 2', '1 2 0', '0'].entries()) {
          const b = bench.beside(String(at));
          await b.add({ ...parent(b, '2', { ...parent(b, '1', { id: '0', key }), key: middleKey }), key });
          const calls = order.split(' ').map((ids) => ids.split(''));
          await engine.cancel(b.queue, calls.flat(), 'dead');
          for (const ids of calls) await engine.retry(b.queue, ids);
          for (const id of numbers(3)) await b.finish(await b.only([id]));
        }
      }),
    ),
    test('keeps the place of a parent that waits for a retried child in another queue', async (b, engine) => {
      const side = b.beside('x');
      await b.add({ ...parent(b, 'p', ...side.jobs({ id: 'child', key: 'k' })), key: 'k' }, { id: 'last', key: 'k' });
      await engine.cancel(side.queue, ['child'], 'dead');
      await engine.retry(side.queue, ['child']);
      await b.none();
      await side.settle(await side.next('child'), { type: 'done', outcome: 'good' });
      await b.only(['p']);
      same('outcomes', await engine.childOutcomes(b.queue, 'p', 0), [{ state: 'done', outcome: 'good' }]);
    }),
  ];
}
