import { describe, expect, it } from 'vitest';
import { deferred } from '../../../../src/base/waiting/index.js';
import { ReminderBuffer } from '../../../../src/services/coordination/recipes/tasks/reminder-buffer.js';
import { TaskQuota } from '../../../../src/services/coordination/recipes/tasks/quota.js';
import { PositionAllocator } from '../../../../src/services/coordination/recipes/tasks/positions.js';
import { Owners } from '../owners.js';

const { signal } = new AbortController();

/** An agenda at the time 100. */
function agendaOf(...dues: number[]): ReminderBuffer {
  const all = dues.map((due, at) => ({ key: `${at}`, due, isStart: true }));
  return new ReminderBuffer({ now: () => 100, reminders: async (limit: number) => all.slice(0, limit) } as never);
}

describe('an agenda', () => {
  it('gives out what is due, no more than can start', async () => {
    const agenda = agendaOf(98, 99, 100, 101);
    expect(await agenda.read(9, signal)).toBe(0);
    expect([0, 2, 2].map((free) => agenda.take(free).map(({ due }) => due))).toEqual([[], [98, 99], [100]]);
  });

  it('tells the time until the first task', async () => {
    expect([await agendaOf(107, 200).read(1, signal), await agendaOf().read(1, signal)]).toEqual([7, Infinity]);
  });

  it.each([
    [[1, 2, 2], 1],
    [[1, 1, 1], 3],
  ])('reads only whole milliseconds of %j', async (dues, count) => {
    const agenda = agendaOf(...dues);
    await agenda.read(1, signal);
    expect(agenda.take(9)).toHaveLength(count);
  });

  it('must be read again once a new task is due before its last', async () => {
    const agenda = agendaOf(10, 20);
    await agenda.read(9, signal);
    expect([20, 19, 30].map((due) => (agenda.onTaskAdded(due), agenda.needsRefill))).toEqual([false, true, true]);
    await agenda.read(9, signal);
    expect(agenda.needsRefill).toBe(false);
  });

  it('only looks at a task that it has missed, for one round', async () => {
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

it('a turn can be given back only while it is the last', () => {
  const turns = new PositionAllocator();
  const taken = Array.from({ length: 18 }, () => turns.take(5));
  turns.release(5, taken[17]!);
  turns.release(5, taken[3]!);
  const last = turns.take(5);
  const later = turns.take(6);
  turns.release(5, last);
  expect([last, later, turns.take(5)]).toEqual([1, 2, 3].map((rank) => ({ due: 6, rank })));
});

it('the room of tasks that are still being added is not given out again', async () => {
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

it('an agenda reads only a part of a crowded millisecond', async () => {
  const agenda = agendaOf(...new Array<number>(500).fill(1));
  await agenda.read(1, signal);
  expect(agenda.take(500)).toHaveLength(66);
});

it('an agenda reads at most 256 reminders ahead', async () => {
  const agenda = agendaOf(...Array.from({ length: 500 }, (_, at) => at / 5));
  await agenda.read(200, signal);
  agenda.take(200);
  await agenda.read(1, signal);
  expect(agenda.take(500)).toHaveLength(257);
});

it('the turns of at most 16,384 times are remembered', () => {
  const turns = new PositionAllocator();
  for (let ms = 0; ms <= 16_384; ms++) turns.take(ms);
  expect([turns.take(1).rank, turns.take(0).rank]).toEqual([1, 0]);
});
