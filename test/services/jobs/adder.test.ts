import { expect, it, onTestFinished, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import type { JobEngine, NewJob } from '../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Adder } from '../../../src/services/jobs/adder.ts';
import { JobsLink } from '../../../src/services/jobs/link.ts';
import { newJob, newJobs } from './embedded/job-builders.ts';
import { never } from './world.ts';

/** Creates an `Adder` on a mock engine that has no existing jobs. */
function open(add: JobEngine['add']) {
  const clock = new VirtualClock();
  const states = vi.fn<JobEngine['states']>(async (_, ids) => ids.map(() => null));
  const link = new JobsLink('jobs', { name: 'mock', caps: {}, add, states, close: async () => {} } as never, {
    clock,
    timeoutMs: 1000,
  });
  onTestFinished(() => link.close(async () => {}));
  const adder = new Adder(link);
  /** The result of each call (`isNew` or an error code), by job id. */
  const ends: Record<string, unknown> = {};
  const send = (...jobs: NewJob[]): Promise<void> => {
    for (const job of jobs)
      adder.add([job], Promise.resolve()).then(
        ([isNew]) => (ends[job.id] = isNew),
        ({ code }: QuorateError) => (ends[job.id] = code),
      );
    return new Promise((resolve) => setImmediate(resolve));
  };
  return { clock, adder, states, ends, send };
}

/** Rejects every request that contains the job `j0`. */
const refusing =
  (code: string): JobEngine['add'] =>
  async (jobs) => {
    if (jobs.some(({ id }) => id === 'j0')) throw new QuorateError(code, 'refused');
    return jobs.map(() => true);
  };

it.each(['unauthorized', 'conflict'])('a batched `add` rejects every caller on a permanent %s error', async (code) => {
  const { send, ends } = open(refusing(code));
  await send(...newJobs(3));
  expect(ends).toEqual({ j0: code, j1: code, j2: code });
});

it.each<[string, Partial<NewJob>]>([
  ['is smaller', { input: '' }],
  ['has a different `maxJobs`', { maxJobs: 2e6 }],
  ['has children', { children: { group: 'g', jobs: [newJob('child')] } }],
])('after `queue-full`, a batched `add` still sends a job that %s', async (_, difference) => {
  const { send, ends } = open(refusing('queue-full'));
  await send(...newJobs(3, (at) => ({ input: 'x'.repeat(9000), ...(at === 2 && difference) })));
  expect(ends).toEqual({ j0: 'queue-full', j1: 'queue-full', j2: true });
});

it('after `queue-full`, a batched `add` sends the remaining jobs if the id lookup fails', async () => {
  const { send, ends, states } = open(refusing('queue-full'));
  states.mockRejectedValue(new Error('away'));
  await send(...newJobs(3));
  expect(ends).toEqual({ j0: 'queue-full', j1: true, j2: true });
});

it('a blocked `add` of a parent job also delays jobs that share a key with a child job', async () => {
  const { send, ends } = open((jobs, options) => (options?.givesWay ? refusing('conflict')(jobs) : never()));
  await send(newJob('j0', { children: { group: 'g', jobs: [newJob('child', { key: 'k' })] } }));
  await send(newJob('same', { key: 'k' }), newJob('none'), newJob('elsewhere', { queue: 'r', key: 'k' }));
  expect(ends).toEqual({ none: true, elsewhere: true });
});

it('`add` has outcome `unknown` if it times out after the job was sent', async () => {
  const { clock, adder } = open(never);
  const checked = new Promise<void>((resolve) => clock.after(500, resolve));
  const ended = adder.add(newJobs(1), checked).catch((error: unknown) => error);
  for (const ms of [500, 601]) await clock.run(ms);
  expect(await ended).toMatchObject({ code: 'timeout', outcome: 'unknown' });
});

it('`checkCapacity` throws while 100,000 jobs are unsent, and recovers once they are rejected', async () => {
  const { clock, adder } = open(never);
  const leaving = adder.add(new Array<NewJob>(99_999).fill(newJob('a')), Promise.reject(new Error('invalid')));
  adder.checkCapacity();
  const last = adder.add(newJobs(1), Promise.reject(new Error('invalid')));
  expect(() => adder.checkCapacity()).toThrow(/unsent jobs/);
  await Promise.allSettled([leaving, last, clock.run(0)]);
  adder.checkCapacity();
});
