// The process that fills a queue of one engine, and times claims.
import type { Jobs } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { connectPostgresJobs } from 'quorate/jobs/sql';
import { answer } from '../child.ts';
import { liveBytes } from '../memory.ts';
import { median } from '../statistics.ts';
import { CONCURRENCY, INPUT, repeat } from './contenders.ts';

/**
 * Without `fillTo`, measures milliseconds per claim. With `fillTo`, measures heap bytes per new job, excluding its
 * input.
 */
export interface Question {
  readonly engine: keyof typeof ENGINES;
  readonly url: string;
  readonly fillTo?: number;
}

const ENGINES = {
  embedded: async () => memoryJobs({ maxBytes: 2 ** 30 }),
  Redis: (url: string) => connectRedisJobs({ url, log: () => {} }),
  PostgreSQL: (url: string) => connectPostgresJobs({ url }),
};

const CLAIMS = 60;

let client: Jobs | undefined;
let waiting = 0;

const add = (jobs: Jobs, count: number): Promise<unknown> =>
  jobs.queue('q', { maxJobs: Infinity }).addMany(repeat(count, { input: INPUT }));

async function fill(jobs: Jobs, size: number): Promise<number> {
  const [bytes, count] = [liveBytes(), size - waiting];
  for (; waiting < size; waiting += 1000) await add(jobs, 1000);
  return (liveBytes() - bytes) / count - JSON.stringify(INPUT).length;
}

async function claimMs(jobs: Jobs): Promise<number> {
  const durations: number[] = [];
  while (durations.length < CLAIMS) {
    const claim = crypto.randomUUID();
    const start = performance.now();
    const batch = await jobs.engine.claim('q', {
      id: claim,
      isRepeat: false,
      maxJobs: CONCURRENCY,
      ttlMs: 60_000,
      limits: {},
    });
    durations.push(performance.now() - start);
    await jobs.engine.settle(
      'q',
      batch.jobs.map(({ id }) => ({ id, claim, type: 'done' })),
    );
    await add(jobs, batch.jobs.length);
  }
  return median(durations.slice(CLAIMS / 2));
}

answer(async ({ engine, url, fillTo }: Question) => {
  client ??= await ENGINES[engine](url);
  return fillTo === undefined ? claimMs(client) : fill(client, fillTo);
});
