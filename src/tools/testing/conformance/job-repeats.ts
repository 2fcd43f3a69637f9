import { rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import { assertFields, HOUR, SHORT_MS, type JobTest } from './job-fixture.ts';
import { parent } from './job-data.ts';

/**
 * Conformance cases for job engines: priorities and limits still apply when a job is retried, and queues do not affect
 * each other. In each case, `f` is the `JobFixture`, and `f.pass` lets time pass.
 */
export function repeatCases(test: JobTest): ConformanceCase[] {
  return [...retryCases(test), ...multiQueueCases(test)];
}

function retryCases(test: JobTest): ConformanceCase[] {
  return [
    test('keeps the priority of a job that is retried, or has waited for its key or its children', async (f) => {
      const otherQueue = f.withQueue('x');
      await f.add(...['x', 'y', 'z'].map((id) => ({ id, priority: 4 })));
      await f.pass();
      for (const key of [null, 'k']) {
        const id = `urgent-${key}`;
        await f.add({ id, key, priority: 5 });
        for (const delayMs of [0, SHORT_MS]) {
          await f.settle(await f.claimNext(id), { type: 'retry', delayMs });
          await f.pass(delayMs);
        }
        await f.finish([await f.claimNext(id)], 'dead');
        await f.engine.retry(f.queue, [id]);
        const last = await f.claimNext(id);
        await f.add({ id: `after-${key}`, key, priority: 5 });
        await f.finish([last]);
        await f.claimNext(`after-${key}`);
      }
      await f.add({ ...parent(f, 'parent', ...otherQueue.jobs('child')), priority: 5 });
      await otherQueue.finish(await otherQueue.claimOnly(['child']));
      await f.claimNext('parent');
    }),
    test('puts a job that is retried behind those of its priority that could start earlier', async (f) => {
      await f.add('first');
      const first = await f.claimNext('first');
      await f.add('second');
      await f.pass();
      await f.settle(first, { type: 'retry', delayMs: 0 });
      for (const id of ['second', 'first']) await f.claimNext(id);
    }),
    described(
      'Retried dead jobs count towards `maxJobs` again, and removing finished jobs frees no capacity.',
      test('counts dead jobs against maxJobs once they wait again, and gains no room from finished ones', async (f) => {
        await f.add('a', 'b', 'c', 'd');
        await f.finish(await f.claimOnly(['a', 'b', 'c', 'd']), 'dead');
        await f.engine.retry(f.queue, ['a', 'b']);
        await f.engine.remove(f.queue, ['c']);
        await f.engine.sweep(f.queue, { state: 'dead', maxAgeMs: HOUR, maxCount: 0 });
        await f.add({ id: 'third', maxJobs: 3 });
        await rejects('a fourth job with maxJobs 3', 'queue-full', () => f.add({ id: 'fourth', maxJobs: 3 }));
      }),
    ),
  ];
}

function multiQueueCases(test: JobTest): ConformanceCase[] {
  return [
    test('keeps the keys, limits, pauses and sweeps of queues apart', async (f) => {
      const queues = [f, f.withQueue('x'), f.withQueue('xx')];
      const oncePerHour = { limit: 1, windowMs: HOUR };
      const claimed = [];
      for (const fixture of queues) {
        await fixture.add({ id: 'a', key: 'k', input: fixture.queue, maxJobs: 1 });
        claimed.push(
          await fixture.claimNext('a', { limits: { concurrency: 1, rate: oncePerHour, keyRate: oncePerHour } }),
        );
        await f.engine.setPaused(fixture.queue, true);
      }
      for (const [index, fixture] of queues.entries()) await fixture.finish([claimed[index]!]);
      for (const fixture of queues) {
        await fixture.assertJob('a', { input: fixture.queue });
        assertFields('counts', await f.engine.counts(fixture.queue), { done: 1, isPaused: true });
        assertEqual('the number of listed jobs', (await fixture.pages('done', 10)).flat().length, 1);
        assertEqual(
          'the number of swept jobs',
          await f.engine.sweep(fixture.queue, { state: 'done', maxAgeMs: HOUR, maxCount: 0 }),
          1,
        );
        await f.engine.setPaused(fixture.queue, false);
      }
    }),
  ];
}
