import { mock } from 'node:test';
import { seededRandom } from 'quorate/core';
import { memoryJobs } from 'quorate/jobs/embedded';
import { memoryStreams } from 'quorate/stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { tuningOf, type ReplicaOptions } from '../../../src/replication/state/replica.ts';

it.each([
  ['vitest', () => vi.useFakeTimers(), () => vi.useRealTimers()],
  ['node:test', () => mock.timers.enable(), () => mock.timers.reset()],
])('memory engines work under the fake timers of %s', async (_, enable, reset) => {
  enable();
  onTestFinished(() => void reset());
  await using jobs = memoryJobs();
  await using streams = memoryStreams();
  await jobs.queue('q').add(7);
  jobs.queue('q').work(async ({ input }) => void (await streams.stream('s').append({ data: input })));
  expect(await new Promise((resolve) => streams.stream('s').consume('group', ({ data }) => resolve(data)))).toBe(7);
});

it('`tuningOf` derives the election seed from `random` unless `seed` is set', () => {
  const seedOf = (options: object) => tuningOf(options as ReplicaOptions).seed;
  expect(new Set([1, 1, 2].map((seed) => seedOf({ random: seededRandom(seed) }))).size).toBe(2);
  expect(seedOf({ random: seededRandom(1), seed: 0 })).toBe(0);
  expect(seedOf({})).toBeUndefined();
});
