import { expect, it } from 'vitest';
import { counter, defineState, map, schedule } from '../../../src/entries/state.js';
import { openTestCluster } from '../../../src/entries/state/testing.js';

const MINUTE = 60_000;
const diary = defineState(
  { notes: map<string, true>(), ticks: counter(), timers: schedule() },
  {
    plan({ timers, context }, chains: number[][]): void {
      for (const minutes of chains)
        timers.add('note', [context.time, minutes], { at: context.time + minutes[0]! * MINUTE });
    },
    note({ notes, timers }, start: number, [minute, ...rest]: number[]): void {
      notes.set(String(minute), true);
      if (rest.length > 0) timers.add('note', [start, rest], { at: start + rest[0]! * MINUTE });
    },
    tick({ ticks, timers }, at: number, stepMs: number): void {
      ticks.add(1);
      timers.add('tick', [at + stepMs, stepMs], { at, id: 'tick' });
    },
    stop: ({ timers }): boolean => timers.delete('tick'),
  },
  { order: ({ notes }) => [...notes.keys()].map(Number) },
);

it('timers that overdue timers add run in time order after an outage', async () => {
  await using cluster = await openTestCluster(diary, { members: 1 });
  await cluster.state.plan([
    [1, 2, 4],
    [3, 5],
  ]);
  await cluster.crash('a');
  await cluster.advance(6 * MINUTE);
  await cluster.restart('a');
  await cluster.advance(5000);
  expect(await cluster.state.order()).toEqual([1, 2, 3, 4, 5]);
});

it('timers that a command adds for past times run in time order', async () => {
  await using cluster = await openTestCluster(diary, { members: 1 });
  await cluster.state.plan([[-1], [-2]]);
  await cluster.advance(100);
  expect(await cluster.state.order()).toEqual([-2, -1]);
});

it.each([0, 1])('a timer far in the past that advances by %i ms lets other commands run', async (stepMs) => {
  await using cluster = await openTestCluster(diary, { members: 1 });
  await cluster.state.tick(1, stepMs);
  expect(await cluster.state.stop()).toBe(true);
});

it('past timers run in time order even after a later timer has run', async () => {
  await using cluster = await openTestCluster(diary, { members: 1 });
  await cluster.state.plan([[0]]).then(() => cluster.advance(100));
  await cluster.state.plan([[-1], [-2]]).then(() => cluster.advance(100));
  expect(await cluster.state.order()).toEqual([0, -2, -1]);
});
