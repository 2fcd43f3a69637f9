import { describe, expect, it } from 'vitest';
import { ReminderBuffer } from '../../../../src/services/coordination/recipes/tasks/reminder-buffer.ts';
import { TaskQuota } from '../../../../src/services/coordination/recipes/tasks/quota.ts';
import { PositionAllocator } from '../../../../src/services/coordination/recipes/tasks/positions.ts';
import { Owners } from '../owners.ts';

const { signal } = new AbortController();

/** Creates a `ReminderBuffer` whose current time is 100. */
function bufferOf(...dues: number[]): ReminderBuffer {
  const all = dues.map((due, at) => ({ key: `${at}`, due, isStart: true }));
  return new ReminderBuffer({ now: () => 100, reminders: async (limit: number) => all.slice(0, limit) } as never);
}

describe('ReminderBuffer', () => {
  it('returns due reminders, up to the number of free slots', async () => {
    const buffer = bufferOf(98, 99, 100, 101);
    expect(await buffer.read(9, signal)).toBe(0);
    expect([0, 2, 2].map((free) => buffer.take(free).map(({ due }) => due))).toEqual([[], [98, 99], [100]]);
  });

  it('returns the time until the first task is due', async () => {
    expect([await bufferOf(107, 200).read(1, signal), await bufferOf().read(1, signal)]).toEqual([7, Infinity]);
  });

  it.each([
    [[1, 2, 2], 1],
    [[1, 1, 1], 3],
  ])('reads all reminders that are due in the same millisecond together: %j', async (dues, count) => {
    const buffer = bufferOf(...dues);
    await buffer.read(1, signal);
    expect(buffer.take(9)).toHaveLength(count);
  });

  it('needs a refill when a new task is due before its last buffered reminder', async () => {
    const buffer = bufferOf(10, 20);
    await buffer.read(9, signal);
    expect([20, 19, 30].map((due) => (buffer.onTaskAdded(due), buffer.needsRefill))).toEqual([false, true, true]);
    await buffer.read(9, signal);
    expect(buffer.needsRefill).toBe(false);
  });

  it('sets `isStart: false` on a reminder only in the first read after `markMissed`', async () => {
    const buffer = bufferOf(1);
    const starts = [];
    for (let round = 0; round < 3; round++) {
      await buffer.read(1, signal);
      const reminder = buffer.take(1)[0]!;
      if (round === 0) buffer.markMissed(reminder);
      starts.push(reminder.isStart);
    }
    expect(starts).toEqual([true, false, true]);
  });
});

it('`PositionAllocator` reuses a released position only if no later position was allocated', () => {
  const positions = new PositionAllocator();
  const taken = Array.from({ length: 18 }, () => positions.take(5));
  positions.release(5, taken[17]!);
  positions.release(5, taken[3]!);
  const last = positions.take(5);
  const later = positions.take(6);
  positions.release(5, last);
  expect([last, later, positions.take(5)]).toEqual([1, 2, 3].map((rank) => ({ due: 6, rank })));
});

it('`TaskQuota` counts tasks that are still being added', async () => {
  const owners = new Owners();
  let stored = 0;
  const quota = new TaskQuota({ store: owners.open(), count: async () => stored } as never, 3);
  const additions = [Promise.withResolvers<void>(), Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  for (const { promise } of additions) await quota.reserve(signal, promise);
  const fourth = quota.reserve(signal, Promise.resolve());
  for (const { resolve } of additions) {
    await owners.run(10);
    stored++;
    resolve();
  }
  await expect(fourth).rejects.toMatchObject({ code: 'overloaded' });
  stored--;
  owners.clock.advance(5000);
  await quota.reserve(signal, Promise.resolve());
});

it('`ReminderBuffer` caps its read when 500 reminders share one millisecond', async () => {
  const buffer = bufferOf(...new Array<number>(500).fill(1));
  await buffer.read(1, signal);
  expect(buffer.take(500)).toHaveLength(66);
});

it('`ReminderBuffer` reads at most 256 reminders ahead', async () => {
  const buffer = bufferOf(...Array.from({ length: 500 }, (_, at) => at / 5));
  await buffer.read(200, signal);
  buffer.take(200);
  await buffer.read(1, signal);
  expect(buffer.take(500)).toHaveLength(257);
});

it('`PositionAllocator` tracks at most 16,384 due times', () => {
  const positions = new PositionAllocator();
  for (let ms = 0; ms <= 16_384; ms++) positions.take(ms);
  expect([positions.take(1).rank, positions.take(0).rank]).toEqual([1, 0]);
});
