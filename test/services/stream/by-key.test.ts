import { expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { handleByKey } from '../../../src/services/stream/groups/by-key.ts';
import { range } from '../jobs/world.ts';
import { recordOf } from './samples.ts';

/**
 * A partition with `count` pages of one key. Its first handler runs until the partition is lost, and then calls `end`.
 */
async function lostDuringHandler(count: number, size: number, end = () => {}) {
  const clock = new VirtualClock();
  const lost = new AbortController();
  const { signal } = lost;
  const untilLost = () => sleepInBackground(clock, Infinity, signal);
  const read = vi.fn(async (from: number) => {
    if (from === count * size) await untilLost();
    return { records: range(size).map((at) => ({ offset: from + at, ...recordOf('r') })), next: from + size };
  });
  const run = {
    assignment: { offset: 0, requireValid() {} },
    source: { log: { link: { clock } } },
    processor: {
      parts: { rules: {} },
      counts: { handled: 0 },
      handleFailure: vi.fn(),
      withSlot: (work: () => unknown) => work(),
    },
    signal,
    releasing: signal,
    read,
    committer: {},
    begin: vi.fn(),
    advance: vi.fn(),
    crashes: { takeCrashFailure() {}, isSuspect: () => false },
    watch: (_record: unknown, attempt: () => unknown) => attempt(),
    originalOf: vi.fn(),
    attempt: () => untilLost().then(end),
  };
  const working = handleByKey(run as never);
  await clock.run(1);
  lost.abort();
  await working;
  return run;
}

it('a consumer reads no more than 10,000 records ahead', async () => {
  expect((await lostDuringHandler(12, 1000)).read).toHaveBeenCalledTimes(10);
});

it('a consumer does not advance past a record whose handler returns after the partition is lost', async () => {
  const { advance, processor: handling } = await lostDuringHandler(1, 3);
  expect(advance).toHaveBeenLastCalledWith(0);
  expect(handling.counts.handled).toBe(0);
});

it('a consumer does not count a failure when a handler throws after the partition is lost', async () => {
  const { processor: handling } = await lostDuringHandler(1, 3, () => {
    throw new Error('aborted');
  });
  expect(handling.handleFailure).not.toHaveBeenCalled();
});
