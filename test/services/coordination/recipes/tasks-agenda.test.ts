import { describe, expect, it } from 'vitest';
import { deferred } from '../../../../src/base/waiting/index.js';
import { ReminderBuffer } from '../../../../src/services/coordination/recipes/tasks/reminder-buffer.js';
import { TaskQuota } from '../../../../src/services/coordination/recipes/tasks/quota.js';
import { PositionAllocator } from '../../../../src/services/coordination/recipes/tasks/positions.js';
import { Owners } from '../owners.js';

const { signal } = new AbortController();

/** Creates a `ReminderBuffer` whose current time is 100. */
function agendaOf(...dues: number[]): ReminderBuffer {
  const all = dues.map((due, at) => ({ key: `${at}`, due, isStart: true }));
  return new ReminderBuffer({ now: () => 100, reminders: async (limit: number) => all.slice(0, limit) } as never);
}

describe('ReminderBuffer', () => {
  it('returns due reminders, up to the number of free slots', async () => {
    const agenda = agendaOf(98, 99, 100, 101);
    expect(await agenda.read(9, signal)).toBe(0);
    expect([0, 2, 2].map((free) => agenda.take(free).map(({ due }) => due))).toEqual([[], [98, 99], [100]]);
  });

  it('returns the time until the first task is due', async () => {
    expect([await agendaOf(107, 200).read(1, signal), await agendaOf().read(1, signal)]).toEqual([7, Infinity]);
  });

  it.each([
    [[1, 2, 2], 1],
    [[1, 1, 1], 3],
  ])('never splits reminders that are due in the same millisecond: %j', async (dues, count) => {
    const agenda = agendaOf(...dues);
    await agenda.read(1, signal);
    expect(agenda.take(9)).toHaveLength(count);
  });

  it('needs a refill when a new task is due before its last buffered reminder', async () => {
    const agenda = agendaOf(10, 20);
    await agenda.read(9, signal);
    expect([20, 19, 30].map((due) => (agenda.onTaskAdded(due), agenda.needsRefill))).toEqual([false, true, true]);
    await agenda.read(9, signal);
    expect(agenda.needsRefill).toBe(false);
  });

  it('checks a missed task instead of starting it, for one round', async () => {
    const agenda = agendaOf(1);
    const starts = [];
    for (let round = 0; round < 3; round++) {
      await agenda.read(1, signal);
      const reminder = agenda.take(1)[0]!;
      if (round === 0) agenda.markMissed(reminder);
      starts.push(reminder.isStart);
    }
    expect(starts).toEqual([true, false, true]);
  });
});

it('`PositionAllocator` reuses a released position only if it was the latest', () => {
  const turns = new PositionAllocator();
  const taken = Array.from({ length: 18 }, () => turns.take(5));
  turns.release(5, taken[17]!);
  turns.release(5, taken[3]!);
  const last = turns.take(5);
  const later = turns.take(6);
  turns.release(5, last);
  expect([last, later, turns.take(5)]).toEqual([1, 2, 3].map((rank) => ({ due: 6, rank })));
});

it('`TaskQuota` counts tasks that are still being added', async () => {
  const owners = new Owners();
  let stored = 0;
  const room = new TaskQuota({ store: owners.open(), count: async () => stored } as never, 3);
  const additions = [deferred(), deferred(), deferred()];
  for (const { promise } of additions) await room.reserve(signal, promise);
  const fourth = room.reserve(signal, Promise.resolve());
  for (const { resolve } of additions) {
    await owners.run(10);
    stored++;
    resolve();
  }
  await expect(fourth).rejects.toMatchObject({ code: 'overloaded' });
  stored--;
  owners.clock.advance(5000);
  await room.reserve(signal, Promise.resolve());
});

it('`ReminderBuffer` caps its read when 500 reminders share one millisecond', async () => {
  const agenda = agendaOf(...new Array<number>(500).fill(1));
  await agenda.read(1, signal);
  expect(agenda.take(500)).toHaveLength(66);
});

it('`ReminderBuffer` reads at most 256 reminders ahead', async () => {
  const agenda = agendaOf(...Array.from({ length: 500 }, (_, at) => at / 5));
  await agenda.read(200, signal);
  agenda.take(200);
  await agenda.read(1, signal);
  expect(agenda.take(500)).toHaveLength(257);
});

it('`PositionAllocator` tracks at most 16,384 due times', () => {
  const turns = new PositionAllocator();
  for (let ms = 0; ms <= 16_384; ms++) turns.take(ms);
  expect([turns.take(1).rank, turns.take(0).rank]).toEqual([1, 0]);
});
