import { isQuorateError } from '../../../base/core/errors.js';
import type { JobEngine, JobLimits } from '../../../services/jobs/engine.js';
import { holds, same, type ConformanceCase } from './case.js';
import { fits, HOUR, idsOf, numbers, type Held, type JobBench, type JobTest } from './job-bench.js';
import { parent } from './job-data.js';

/** Cases for concurrent calls from two engines. */
export function raceCases(test: JobTest): ConformanceCase[] {
  return [...exactness(test), ...handovers(test)];
}

/** Makes six concurrent calls, alternating between the engines. */
function together<Value>(b: JobBench, call: (engine: JobEngine, at: number) => Promise<Value>): Promise<Value[]> {
  return Promise.all(numbers(6).map((_, at) => call(at % 2 === 0 ? b.engine : b.other, at)));
}

const LIMITS: readonly (readonly [string, JobLimits, number])[] = [
  ['no job twice', { keyConcurrency: 20 }, 20],
  ['one job of a key', {}, 1],
  ['no more than concurrency', { keyConcurrency: 20, concurrency: 5 }, 5],
  ['no more than keyConcurrency', { keyConcurrency: 5 }, 5],
  ['no more than rate', { keyConcurrency: 20, rate: { limit: 5, windowMs: HOUR } }, 5],
  ['no more than keyRate', { keyConcurrency: 20, keyRate: { limit: 5, windowMs: HOUR } }, 5],
];

function exactness(test: JobTest): ConformanceCase[] {
  return [
    ...LIMITS.map(([what, limits, count]) =>
      test(`gives ${what} to claims at the same time`, async (b) => {
        const isKeyed = what.includes('key');
        await b.add(...numbers(20).map((id) => ({ id, key: isKeyed ? 'k' : null })));
        const ids: string[] = [];
        await b.until(`claims to give ${count} jobs`, async () => {
          const answers = await together(b, (engine) => b.claim({ maxJobs: 3, limits }, engine));
          return ids.push(...answers.flatMap(({ jobs }) => idsOf(jobs))) >= count;
        });
        same('how many started', [ids.length, new Set(ids).size], [count, count]);
        if (isKeyed) same('which started', ids.sort(), numbers(count).sort());
        await b.none(limits);
      }),
    ),
    test('lets one of several calls at the same time add an id, or change a schedule', async (b) => {
      const ids = numbers(5);
      const added = await together(b, (engine, at) => engine.add(b.jobs(...(at < 3 ? ids : [...ids].reverse()))));
      same('how many were new', added.flat().filter(Boolean).length, 5);
      for (const [expected, text] of [
        [null, 'a'],
        ['a', 'b'],
      ] as const) {
        const changed = await together(b, (engine, at) =>
          engine.changeSchedule(b.queue, { name: 's', expected, text, jobs: b.jobs(`${text}${at}`) }),
        );
        same('how many changed the schedule', changed.filter(Boolean).length, 1);
      }
      fits('counts', await b.engine.counts(b.queue), { waiting: 7 });
    }),
    test('holds maxJobs against adds at the same time, if it promises so', async (b) => {
      await together(b, (engine, at) =>
        engine.add(b.jobs({ id: String(at), maxJobs: 3 })).catch((error: unknown) => {
          if (!isQuorateError(error, 'queue-full')) throw error;
        }),
      );
      const { waiting } = await b.engine.counts(b.queue);
      holds(b.engine.caps.exactMaxJobs ? waiting === 3 : waiting >= 3, '3 jobs', waiting);
    }),
  ];
}

function handovers(test: JobTest): ConformanceCase[] {
  return [
    test('strands no job that is added while the one before it ends', async (b) => {
      const round = (at: number) => numbers(6).map((key) => ({ id: `${key}-${at}`, key }));
      await b.add(...round(0));
      for (let at = 0; at < 8; at++) {
        const held = await b.only(idsOf(round(at)));
        const end = (engine: JobEngine, job: Held) =>
          at % 4 === 3 ? engine.remove(b.queue, [job.id]) : b.finish([job], 'done', engine);
        await Promise.all([
          together<unknown>(b, (engine, key) => end(engine, held[key]!)),
          together(b, (engine, key) => engine.add(b.jobs(round(at + 1)[5 - key]!))),
        ]);
      }
      await b.only(idsOf(round(8)));
    }),
    test('starts a parent whose children end at the same time', async (b) => {
      for (const id of ['p', 'q', 'r']) {
        const ids = numbers(6).map((n) => id + n);
        await b.add(parent(b, id, ...ids));
        const held = await b.only(ids);
        await together(b, (engine, at) => b.finish([held[at]!], 'done', engine));
        await b.only([id]);
      }
    }),
    test('lets either the former worker or the next claim win a job whose lease ran out', async (b) => {
      for (const id of numbers(4)) {
        await b.add(id);
        const former = await b.next(id, { ttlMs: 1 });
        await b.pass(2);
        const [isDone, claims] = await Promise.all([
          b.settle(former, { type: 'done' }),
          together(b, (engine) => b.claim({}, engine)),
        ]);
        same('how many won', Number(isDone) + claims.flatMap(({ jobs }) => jobs).length, 1);
        await b.has(id, { state: isDone === true ? 'done' : 'running' });
      }
    }),
    test('keeps each key in order among several producers and workers', async (b) => {
      const started: string[][] = [[], [], []];
      const running = new Set<string | null>();
      const produce = async (engine: JobEngine, key: number) => {
        for (const input of numbers(8)) await engine.add(b.jobs({ id: `${key}-${input}`, key: String(key), input }));
      };
      const work = (engine: JobEngine) =>
        b.until('all jobs to start', async () => {
          for (const job of (await b.claim({ maxJobs: 2 }, engine)).jobs) {
            holds(running.size < running.add(job.key).size, 'one job of a key at a time', job.id);
            started[Number(job.key)]!.push(job.input);
            await b.settle(job, { type: 'renew', ttlMs: HOUR });
            running.delete(job.key);
            await b.finish([job], 'done', engine);
          }
          return started.flat().length >= 24;
        });
      await together(b, (engine, at) => (at < 3 ? produce(engine, at) : work(engine)));
      same('the order of each key', started, new Array(3).fill(numbers(8)));
      fits('counts', await b.engine.counts(b.queue), { waiting: 0, running: 0, done: 24 });
    }),
  ];
}
