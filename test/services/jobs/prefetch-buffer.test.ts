import { expect, it, vi } from 'vitest';
import type { Claimed } from '../../../src/services/jobs/engine.ts';
import { PrefetchBuffer } from '../../../src/services/jobs/prefetch.ts';
import type { JobRun } from '../../../src/services/jobs/run.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

/** A buffer with two slots and five claimed jobs. */
async function setup() {
  const clock = new VirtualClock();
  const buffer = new PrefetchBuffer(clock, 2);
  const runs = Array.from({ length: 5 }, () => ({}) as JobRun);
  const log = { started: [] as number[], dismissed: [] as number[] };
  const respond = (jobs: number, nextInMs: number | null) =>
    buffer.onClaimed({ jobs: Array.from({ length: jobs }), nextInMs } as unknown as Claimed);
  respond(5, null);
  for (const [index, run] of runs.entries())
    void buffer.enter(run).then((hasSlot) => log[hasSlot ? 'started' : 'dismissed'].push(index));
  await clock.run(1);
  return { clock, buffer, runs, log, respond };
}

it('a prefetched job starts if a slot frees up within 200 ms of its claim, and is released otherwise', async () => {
  const { clock, buffer, runs, log } = await setup();
  await clock.run(198);
  buffer.leave(runs[0]!);
  await clock.run(1);
  expect([log, buffer.limit]).toEqual([{ started: [0, 1, 2], dismissed: [3, 4] }, 0]);
});

it('the prefetch limit is the number of jobs that can start in 100 ms, given their average duration', async () => {
  const { clock, buffer, runs } = await setup();
  await clock.run(9);
  buffer.leave(runs[0]!);
  expect(buffer.limit).toBe(20);
  await clock.run(160);
  buffer.leave(runs[1]!);
  expect(buffer.limit).toBe(10);
});

it.each([
  [0, [2, 3, 4]],
  [1, []],
])('a claim response with %i jobs and no due time releases the prefetched jobs %j', async (jobs, dismissed) => {
  const { clock, log, respond } = await setup();
  respond(jobs, null);
  await clock.run(1);
  expect(log).toEqual({ started: [0, 1], dismissed });
});

it('an abort releases a prefetched job, but does not free the slot of a running job', async () => {
  const { clock, buffer, runs, log } = await setup();
  for (const index of [0, 3]) runs[index]!.onAbort?.();
  buffer.leave(runs[3]!);
  await clock.run(1);
  expect([log, buffer.size]).toEqual([{ started: [0, 1], dismissed: [3] }, 2]);
});

it('a job that is already aborted leaves the free slot to the next job', async () => {
  const buffer = new PrefetchBuffer(new VirtualClock(), 1);
  const entries = [{ reason: new Error('cancelled') }, {}].map((run) => buffer.enter(run as JobRun));
  expect(buffer.size).toBe(0);
  expect(await Promise.all(entries)).toEqual([false, true]);
});

it.each([
  [10, 60],
  [1000, 2],
])('after a claim that took 5 s, jobs that take %i ms give a prefetch limit of %i', async (ms, limit) => {
  const { clock, buffer, runs } = await setup();
  buffer.onClaimed({ jobs: [], nextInMs: 1 }, 5000);
  await clock.run(ms - 1);
  buffer.leave(runs[0]!);
  expect(buffer.limit).toBe(limit);
});

it('a keyed job that has waited in the buffer too long starts only after the next claim response', async () => {
  const [clock, requestClaim] = [new VirtualClock(), vi.fn()];
  const buffer = new PrefetchBuffer(clock, 1, { requestClaim });
  const runs = [0, 1].map(() => ({ stored: { key: 'k' } }) as JobRun);
  const entries = runs.map((run) => buffer.enter(run));
  await clock.run(1000);
  expect(requestClaim).toHaveBeenCalledOnce();
  buffer.leave(runs[0]!);
  expect([buffer.size, buffer.needsClaim]).toEqual([1, true]);
  buffer.onClaimed({ jobs: [], nextInMs: 1 });
  await clock.run(1);
  expect([buffer.size, buffer.needsClaim]).toEqual([0, false]);
  expect(await Promise.all(entries)).toEqual([true, true]);
});

it('a job that is prefetched later is also released after waiting 200 ms', async () => {
  const { clock, buffer } = await setup();
  await clock.run(1000);
  void buffer.enter({} as JobRun);
  await clock.run(200);
  expect(buffer.size).toBe(0);
});
