import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { JobEngine, JobLimits, NewJob, StoredJob } from '../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ModelEngine } from './model-engine.ts';

// Every delay is either zero or longer than the test, and every claim takes all available jobs, so results do not
// depend on the clocks.
const HOUR = 3_600_000;
const ms = fc.constantFrom(0, 0, 0, HOUR);
const step = fc.record({
  type: fc.constantFrom('add', 'add', 'add', 'claim', 'claim', 'done', 'dead', 'retry', 'renew', 'revive', 'remove'),
  pick: fc.nat(1000),
  key: fc.constantFrom(null, 'a', 'a', 'ab'),
  priority: fc.constantFrom(-1000, 0, 7),
  children: fc.constantFrom(0, 0, 0, 2),
  ms,
  keyConcurrency: fc.integer({ min: 1, max: 3 }),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

const normalizeJobs = (jobs: readonly StoredJob[]) =>
  jobs
    .map((job) => ({ ...job, addedAt: 0, runAt: job.runAt && 1, finishedAt: job.finishedAt && 1 }))
    .map((job) => ({ ...job, token: Math.sign(job.token) }))
    .sort((a, b) => a.id.localeCompare(b.id));

/**
 * The highest number of started jobs for any key. With a lower `keyConcurrency`, timing would decide which job
 * restarts.
 */
async function maxStartedPerKey(engine: JobEngine, queue: string): Promise<number> {
  const list = async (state: 'waiting' | 'running') =>
    (await engine.list(queue, { state, after: null, limit: 1000 })).jobs;
  const started = [...(await list('waiting')), ...(await list('running'))].filter((job) => job.key && job.attempts > 0);
  return Math.max(0, ...started.map(({ key }) => started.filter((job) => job.key === key).length));
}

/** Runs the steps on an engine, and returns its responses followed by its final contents. */
async function runSteps(
  engine: JobEngine,
  queue: string,
  steps: readonly Step[],
  hasRate: boolean,
): Promise<unknown[]> {
  const [ids, held]: [string[], { id: string; claim: string }[]] = [['none'], [{ id: 'none', claim: '' }]];
  const runStep = async ({ type, pick, key, priority, children, ms, keyConcurrency }: Step, name: string) => {
    if (type === 'add') {
      const job = {
        queue,
        key,
        priority,
        input: name,
        meta: `meta of ${name}`,
        delayMs: 0,
        runAt: 0,
        maxJobs: 1000,
        children: null,
      };
      const jobs = Array.from({ length: children }, (_, at): NewJob => ({ ...job, id: `${name}.${at}` }));
      const own = children > 0 ? { children: { group: `${queue}-${name}`, jobs } } : { delayMs: ms };
      ids.push(`${pick % 20}`, ...jobs.map(({ id }) => id));
      return engine.add([{ ...job, id: `${pick % 20}`, ...own }]);
    }
    if (type === 'claim') {
      const rate: JobLimits = keyConcurrency > 1 ? { keyRate: { limit: 2, windowMs: HOUR } } : {};
      const limits = hasRate
        ? rate
        : { keyConcurrency: Math.max(keyConcurrency, await maxStartedPerKey(engine, queue)) };
      const jobs = normalizeJobs(
        (await engine.claim(queue, { id: name, isRepeat: false, maxJobs: 1000, ttlMs: HOUR, limits })).jobs,
      );
      held.push(...jobs.map(({ id }) => ({ id, claim: name })));
      return jobs;
    }
    if (type === 'revive') return engine.retry(queue, [...new Set(ids)].slice(pick % ids.length));
    if (type === 'remove') return engine.remove(queue, [ids[pick % ids.length]!]);
    const texts = { outcome: name, progress: `progress of ${name}`, checkpoint: `checkpoint of ${name}` };
    const job = held.at(-1 - (pick % Math.min(held.length, 4)))!;
    return engine.settle(queue, [{ ...job, type, ...texts, ttlMs: ms, delayMs: ms }]);
  };
  const answers: unknown[] = [];
  for (const one of steps) answers.push(await runStep(one, `step${answers.length}`));
  for (const state of ['waiting', 'running', 'done', 'dead'] as const) {
    const jobs = normalizeJobs((await engine.list(queue, { state, after: null, limit: 1000 })).jobs);
    answers.push(jobs);
    for (const { id, token, runAt } of jobs)
      if (token > 0 && runAt !== null) answers.push(await engine.childOutcomes(queue, id, 0));
  }
  return answers;
}

const CLAIM: Step = { type: 'claim', pick: 0, key: null, priority: 0, children: 0, ms: 0, keyConcurrency: 1 };

/**
 * Runs the same random calls on `engine` and on the model, and compares the responses.
 *
 * @param endsWithClaim - for an engine that leaves it to the next claim to unblock a parent
 */
export async function compareWithModel(
  engine: JobEngine,
  numRuns: number,
  prefix = 'q',
  { endsWithClaim = false } = {},
): Promise<void> {
  let queues = 0;
  const steps = fc.array(step, { maxLength: 100, size: 'max' }).map((all) => (endsWithClaim ? [...all, CLAIM] : all));
  const property = fc.property(steps, fc.boolean(), async (steps, hasRate) => {
    const queue = `${prefix}${queues++}`;
    const model = new ModelEngine(new VirtualClock(0, 1.8e12), { reopensParents: true });
    expect(await runSteps(engine, queue, steps, hasRate)).toEqual(await runSteps(model, queue, steps, hasRate));
  });
  await fc.assert(property, { numRuns, plugins: [fc.unbiased()], endOnFailure: true });
}
