import { describe, expect, it } from 'vitest';
import type { JobEngine } from '../../../src/entries/jobs.ts';
import { jobEngineCases, VirtualClock } from '../../../src/entries/testing.ts';
import { overlay } from '../../support/engine-world.ts';
import { failureOf, runCases } from '../../tools/testing/conformance/run-cases.ts';
import { drive } from './drive.ts';
import { ModelEngine } from './model-engine.ts';

type Flaw = (model: JobEngine) => Partial<JobEngine>;

function casesOf(flaw: Flaw = () => ({})) {
  const clock = new VirtualClock(0, 1.8e12);
  const place = () => {
    const model = new ModelEngine(clock);
    const engine = overlay<JobEngine>(model, flaw(model));
    return { open: () => engine };
  };
  return jobEngineCases({ place, clock }).map(({ name, run }) => ({
    name,
    run: (context?: unknown) => drive(clock, run(context), name.includes('wakes') ? 500 : 10),
  }));
}

describe('the model job engine', () => runCases(casesOf()));

it('reports a case as skipped if the engine lacks its optional method', async () => {
  const { run } = casesOf().find(({ name }) => name.endsWith('if it has upsert'))!;
  const reasons: string[] = [];
  await run({ skip: (reason: string) => reasons.push(reason) });
  expect(reasons).toEqual(['the engine lacks upsert']);
  await expect(run(), 'in a runner that cannot skip').resolves.toBeUndefined();
});

const FLAWS: readonly (readonly [string, RegExp, Flaw])[] = [
  [
    'treats ids as case-insensitive',
    /odd texts/,
    (m) => ({ add: (jobs) => m.add(jobs.map((job) => ({ ...job, id: job.id.toLowerCase() }))) }),
  ],
  ['falsely claims the `keyTokens` capability', /random calls/, (m) => ({ caps: { ...m.caps, keyTokens: true } })],
  [
    'ignores limits',
    /random calls, with rates/,
    (m) => ({ claim: (queue, claim) => m.claim(queue, { ...claim, limits: {} }) }),
  ],
  ['trims ids', /odd texts/, (m) => ({ get: async (queue, id) => m.get(queue, id.trimEnd()) })],
  [
    'truncates inputs',
    /1 MiB/,
    (m) => ({ add: (jobs) => m.add(jobs.map((job) => ({ ...job, input: job.input.slice(0, 65_535) }))) }),
  ],
  [
    'ignores priorities',
    /by priority/,
    (m) => ({ add: (jobs) => m.add(jobs.map((job) => ({ ...job, priority: 0 }))) }),
  ],
  [
    'adds batches non-atomically',
    /maxJobs, and/,
    (m) => ({ add: async (jobs) => (await Promise.all(jobs.map((job) => m.add([job])))).flat() }),
  ],
  [
    'treats a retried claim as new',
    /repeated claim/,
    (m) => ({ claim: (queue, claim) => m.claim(queue, { ...claim, isRepeat: false }) }),
  ],
  [
    'never returns `nextInMs`',
    /before its time/,
    (m) => ({ claim: async (queue, claim) => ({ ...(await m.claim(queue, claim)), nextInMs: null }) }),
  ],
  [
    'reports every settlement as accepted',
    /refuses its former worker/,
    (m) => ({ settle: async (queue, all) => (await m.settle(queue, all)).map(() => true) }),
  ],
  ['wakes a watcher only once', /wakes workers/, () => ({ watch: (_queue, _topic, wake) => (wake(), () => {}) })],
  [
    'checks concurrency separately from claiming',
    /than concurrency to claims/,
    (m) => ({
      async claim(queue, { limits: { concurrency = Infinity, ...limits }, ...claim }) {
        const maxJobs = Math.min(claim.maxJobs, concurrency - (await m.counts(queue)).running);
        return m.claim(queue, { ...claim, maxJobs, limits });
      },
    }),
  ],
];

it.each(FLAWS)('the conformance suite catches an engine that %s', async (_, pattern, flaw) => {
  const cases = casesOf(flaw);
  const { name } = cases.find(({ name }) => pattern.test(name))!;
  expect(await failureOf(cases, name)).not.toMatch(/never settled/);
});
