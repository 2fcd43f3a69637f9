import { expect, it } from 'vitest';
import { CANCELLED_OUTCOME, type JobEngine } from '../../../src/services/jobs/engine.ts';
import { FailureCounter } from '../../../src/services/jobs/failures.ts';

/** A counter on a list of dead jobs. The time at which a job finished is also its id and its cursor. */
function setup() {
  const { signal } = new AbortController();
  const dead = new Map<number, string>();
  const reads = { pages: 0 };
  const engine = {
    async states(_: string, ids: string[], options: { signal: AbortSignal }) {
      expect(options.signal).toBe(signal);
      expect(ids.length).toBeLessThanOrEqual(1000);
      return ids.map((id) => (dead.has(Number(id)) ? 'dead' : 'waiting'));
    },
    async list(_: string, { after, limit }: { after: string | null; limit: number }, options: { signal: AbortSignal }) {
      expect(options.signal).toBe(signal);
      expect(++reads.pages).toBeLessThanOrEqual(10);
      const times = [...dead.keys()].filter((at) => at < Number(after ?? Infinity)).sort((a, b) => b - a);
      const jobs = times.slice(0, limit).map((at) => ({ id: `${at}`, finishedAt: at, outcome: dead.get(at) }));
      return { jobs, next: times.length > limit ? jobs.at(-1)!.id : null };
    },
  };
  const counter = new FailureCounter(engine as unknown as JobEngine, 'mail');
  const finishWith =
    (outcome: string) =>
    (from: number, jobs = 1) => {
      for (let index = 0; index < jobs; index++) dead.set(from + index, outcome);
    };
  function count() {
    reads.pages = 0;
    return counter.count(signal);
  }
  return { dead, reads, count, fail: finishWith('{}'), cancel: finishWith(CANCELLED_OUTCOME) };
}

it('`FailureCounter.count` returns undefined until a job has been cancelled', async () => {
  const { fail, cancel, count, reads } = setup();
  fail(0, 3);
  expect([await count(), reads.pages]).toEqual([undefined, 1]);
  cancel(3);
  expect(await count()).toBe(3);
});

it('a failed job no longer counts once it is retried, even if it is then cancelled', async () => {
  const { fail, cancel, count, dead } = setup();
  fail(0, 150);
  await count();
  dead.delete(7);
  cancel(149);
  expect(await count()).toBe(148);
});

it('the scan for failed jobs pauses at 1000 failures, and continues when those jobs are retried', async () => {
  const { fail, cancel, count, dead, reads } = setup();
  fail(0, 1500);
  cancel(1500);
  expect([await count(), reads.pages, await count(), reads.pages]).toEqual([1000, 2, 1000, 0]);
  for (let at = 600; at < 1500; at++) dead.delete(at);
  expect(await count()).toBe(600);
});

it('a scan of more than ten pages continues in the next `count` call, which also finds new failures', async () => {
  const { fail, cancel, count } = setup();
  fail(0, 3);
  cancel(10, 9200);
  expect(await count()).toBe(0);
  fail(20_000, 150);
  expect(await count()).toBe(153);
});

it('`count` reads only one page if no job has finished since the previous call', async () => {
  const { cancel, count, reads } = setup();
  cancel(0, 300);
  await count();
  expect([await count(), reads.pages]).toEqual([0, 1]);
});

it('`count` finds a failure that was committed late, without rereading the whole list', async () => {
  const { fail, cancel, count, reads } = setup();
  cancel(0, 2000);
  cancel(20_000, 200);
  await count();
  fail(16_000);
  cancel(21_000);
  expect([await count(), reads.pages]).toEqual([1, 2]);
});

it('a scan continues past a page whose jobs were all removed while it was read', async () => {
  const jobs = [CANCELLED_OUTCOME, '{}'].map((outcome) => ({ id: outcome, outcome, finishedAt: 1 }));
  const pages = [
    { jobs: [jobs[0]], next: 'a' },
    { jobs: [], next: 'b' },
    { jobs: [jobs[1]], next: null },
  ];
  const counter = new FailureCounter({ list: async () => pages.shift() } as unknown as JobEngine, 'mail');
  expect(await counter.count(new AbortController().signal)).toBe(1);
});
