import { rejects, same, type ConformanceCase } from './case.js';
import { fits, HOUR, SHORT_MS, type JobTest } from './job-bench.js';
import { parent } from './job-data.js';

/** Cases for rules that must also hold at a job's later attempts, and in more than one queue. */
export function repeatCases(test: JobTest): ConformanceCase[] {
  return [...laterAttempts(test), ...severalQueues(test)];
}

function laterAttempts(test: JobTest): ConformanceCase[] {
  return [
    test('keeps the priority of a job that is retried, or has waited for its key or its children', async (b) => {
      const side = b.beside('x');
      await b.add(...['x', 'y', 'z'].map((id) => ({ id, priority: 4 })));
      await b.pass();
      for (const key of [null, 'k']) {
        const id = `urgent-${key}`;
        await b.add({ id, key, priority: 5 });
        for (const delayMs of [0, SHORT_MS]) {
          await b.settle(await b.next(id), { type: 'retry', delayMs });
          await b.pass(delayMs);
        }
        await b.finish([await b.next(id)], 'dead');
        await b.engine.retry(b.queue, [id]);
        const last = await b.next(id);
        await b.add({ id: `after-${key}`, key, priority: 5 });
        await b.finish([last]);
        await b.next(`after-${key}`);
      }
      await b.add({ ...parent(b, 'parent', ...side.jobs('child')), priority: 5 });
      await side.finish(await side.only(['child']));
      await b.next('parent');
    }),
    test('puts a job that is retried behind those of its priority that could start earlier', async (b) => {
      await b.add('first');
      const first = await b.next('first');
      await b.add('second');
      await b.pass();
      await b.settle(first, { type: 'retry', delayMs: 0 });
      for (const id of ['second', 'first']) await b.next(id);
    }),
    test('counts dead jobs against maxJobs once they wait again, and gains no room from finished ones', async (b) => {
      await b.add('a', 'b', 'c', 'd');
      await b.finish(await b.only(['a', 'b', 'c', 'd']), 'dead');
      await b.engine.retry(b.queue, ['a', 'b']);
      await b.engine.remove(b.queue, ['c']);
      await b.engine.sweep(b.queue, { state: 'dead', maxAgeMs: HOUR, maxCount: 0 });
      await b.add({ id: 'third', maxJobs: 3 });
      await rejects('a fourth job with maxJobs 3', 'queue-full', () => b.add({ id: 'fourth', maxJobs: 3 }));
    }),
  ];
}

function severalQueues(test: JobTest): ConformanceCase[] {
  return [
    test('keeps the keys, limits, pauses and sweeps of queues apart', async (b) => {
      const queues = [b, b.beside('x'), b.beside('xx')];
      const once = { limit: 1, windowMs: HOUR };
      const held = [];
      for (const one of queues) {
        await one.add({ id: 'a', key: 'k', input: one.queue, maxJobs: 1 });
        held.push(await one.next('a', { limits: { concurrency: 1, rate: once, keyRate: once } }));
        await b.engine.setPaused(one.queue, true);
      }
      for (const [at, one] of queues.entries()) await one.finish([held[at]!]);
      for (const one of queues) {
        await one.has('a', { input: one.queue });
        fits('counts', await b.engine.counts(one.queue), { done: 1, isPaused: true });
        same('listed', (await one.pages('done', 10)).flat().length, 1);
        same('swept', await b.engine.sweep(one.queue, { state: 'done', maxAgeMs: HOUR, maxCount: 0 }), 1);
        await b.engine.setPaused(one.queue, false);
      }
    }),
  ];
}
