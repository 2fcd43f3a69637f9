import { isQuorateError } from '../../../core/errors.ts';
import type { JobEngine, JobLimits } from '../../../services/jobs/engine.ts';
import { assert, assertEqual, described, type ConformanceCase } from './case.ts';
import { parent } from './job-data.ts';
import {
  assertFields,
  HOUR,
  idsOf,
  numberedIds,
  type ClaimedTestJob,
  type JobFixture,
  type JobTest,
} from './job-fixture.ts';

/**
 * Conformance cases for concurrent calls from two job engines (`f.engine` and `f.other`) that share one storage.
 * `f.pass` lets time pass.
 */
export function raceCases(test: JobTest): ConformanceCase[] {
  return [...atomicityCases(test), ...handoverCases(test)];
}

/** Makes six concurrent calls, alternating between the engines. */
function inParallel<Value>(f: JobFixture, call: (engine: JobEngine, i: number) => Promise<Value>): Promise<Value[]> {
  return Promise.all(numberedIds(6).map((_, i) => call(i % 2 === 0 ? f.engine : f.other, i)));
}

/** Each row has a label, the limits to claim with, and how many of 20 jobs may start under them. */
const LIMITS: readonly (readonly [string, JobLimits, number])[] = [
  ['no job twice', { keyConcurrency: 20 }, 20],
  ['one job of a key', {}, 1],
  ['no more than concurrency', { keyConcurrency: 20, concurrency: 5 }, 5],
  ['no more than keyConcurrency', { keyConcurrency: 5 }, 5],
  ['no more than rate', { keyConcurrency: 20, rate: { limit: 5, windowMs: HOUR } }, 5],
  ['no more than keyRate', { keyConcurrency: 20, keyRate: { limit: 5, windowMs: HOUR } }, 5],
];

function atomicityCases(test: JobTest): ConformanceCase[] {
  return [
    ...LIMITS.map(([label, limits, count]) =>
      described(
        'Concurrent claims never get the same job, and together stay within each limit.',
        test(`gives ${label} to claims at the same time`, async (f) => {
          const isKeyed = label.includes('key');
          await f.add(...numberedIds(20).map((id) => ({ id, key: isKeyed ? 'k' : null })));
          const ids: string[] = [];
          await f.until(`claims to return ${count} jobs`, async () => {
            const results = await inParallel(f, (engine) => f.claim({ maxJobs: 3, limits }, engine));
            return ids.push(...results.flatMap(({ jobs }) => idsOf(jobs))) >= count;
          });
          assertEqual(
            'the number of claimed jobs, and of distinct ones',
            [ids.length, new Set(ids).size],
            [count, count],
          );
          if (isKeyed) assertEqual('the claimed jobs', ids.sort(), numberedIds(count).sort());
          await f.assertNone(limits);
        }),
      ),
    ),
    described(
      'Of several concurrent calls that add the same id or change the same schedule, exactly one succeeds.',
      test('lets one of several calls at the same time add an id, or change a schedule', async (f) => {
        const ids = numberedIds(5);
        const added = await inParallel(f, (engine, i) => engine.add(f.jobs(...(i < 3 ? ids : [...ids].reverse()))));
        assertEqual('the number of added jobs', added.flat().filter(Boolean).length, 5);
        for (const [expected, text] of [
          [null, 'a'],
          ['a', 'b'],
        ] as const) {
          const changed = await inParallel(f, (engine, i) =>
            engine.changeSchedule(f.queue, { name: 's', expected, text, jobs: f.jobs(`${text}${i}`) }),
          );
          assertEqual('the number of successful schedule changes', changed.filter(Boolean).length, 1);
        }
        assertFields('counts', await f.engine.counts(f.queue), { waiting: 7 });
      }),
    ),
    described(
      'With `caps.exactMaxJobs`, concurrent adds never exceed `maxJobs`.',
      test('holds maxJobs against adds at the same time, if it promises so', async (f) => {
        await inParallel(f, (engine, i) =>
          engine.add(f.jobs({ id: String(i), maxJobs: 3 })).catch((error: unknown) => {
            if (!isQuorateError(error, 'queue-full')) throw error;
          }),
        );
        const { waiting } = await f.engine.counts(f.queue);
        assert(f.engine.caps.exactMaxJobs ? waiting === 3 : waiting >= 3, '3 jobs', waiting);
      }),
    ),
  ];
}

function handoverCases(test: JobTest): ConformanceCase[] {
  return [
    described(
      'A job that is added just as the previous job of its key ends still becomes claimable.',
      test('strands no job that is added while the one before it ends', async (f) => {
        const jobsOfRound = (i: number) => numberedIds(6).map((key) => ({ id: `${key}-${i}`, key }));
        await f.add(...jobsOfRound(0));
        for (let i = 0; i < 8; i++) {
          const claimed = await f.claimOnly(idsOf(jobsOfRound(i)));
          const end = (engine: JobEngine, job: ClaimedTestJob) =>
            i % 4 === 3 ? engine.remove(f.queue, [job.id]) : f.finish([job], 'done', engine);
          await Promise.all([
            inParallel<unknown>(f, (engine, key) => end(engine, claimed[key]!)),
            inParallel(f, (engine, key) => engine.add(f.jobs(jobsOfRound(i + 1)[5 - key]!))),
          ]);
        }
        await f.claimOnly(idsOf(jobsOfRound(8)));
      }),
    ),
    test('starts a parent whose children end at the same time', async (f) => {
      for (const id of ['p', 'q', 'r']) {
        const ids = numberedIds(6).map((n) => id + n);
        await f.add(parent(f, id, ...ids));
        const claimed = await f.claimOnly(ids);
        await inParallel(f, (engine, i) => f.finish([claimed[i]!], 'done', engine));
        await f.claimOnly([id]);
      }
    }),
    test('lets either the former worker or the next claim win a job whose lease ran out', async (f) => {
      for (const id of numberedIds(4)) {
        await f.add(id);
        const expiredClaim = await f.claimNext(id, { ttlMs: 1 });
        await f.pass(2);
        const [isDone, claims] = await Promise.all([
          f.settle(expiredClaim, { type: 'done' }),
          inParallel(f, (engine) => f.claim({}, engine)),
        ]);
        assertEqual(
          'the number of successful settlements and claims',
          Number(isDone) + claims.flatMap(({ jobs }) => jobs).length,
          1,
        );
        await f.assertJob(id, { state: isDone === true ? 'done' : 'running' });
      }
    }),
    test('keeps each key in order among several producers and workers', async (f) => {
      const started: string[][] = [[], [], []];
      const running = new Set<string | null>();
      const produce = async (engine: JobEngine, key: number) => {
        for (const input of numberedIds(8))
          await engine.add(f.jobs({ id: `${key}-${input}`, key: String(key), input }));
      };
      const work = (engine: JobEngine) =>
        f.until('all jobs to start', async () => {
          for (const job of (await f.claim({ maxJobs: 2 }, engine)).jobs) {
            assert(running.size < running.add(job.key).size, 'one job of a key at a time', job.id);
            started[Number(job.key)]!.push(job.input);
            await f.settle(job, { type: 'renew', ttlMs: HOUR });
            running.delete(job.key);
            await f.finish([job], 'done', engine);
          }
          return started.flat().length >= 24;
        });
      await inParallel(f, (engine, i) => (i < 3 ? produce(engine, i) : work(engine)));
      assertEqual('the start order within each key', started, new Array(3).fill(numberedIds(8)));
      assertFields('counts', await f.engine.counts(f.queue), { waiting: 0, running: 0, done: 24 });
    }),
  ];
}
