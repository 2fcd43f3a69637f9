import { expect, it } from 'vitest';
import { counter, defineState, map, schedule } from '../../../src/entries/state.ts';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ids, StateCluster } from './cluster.ts';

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

it('after an outage, overdue timers and the timers that they schedule run in time order', async () => {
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

it.each([0, 1])(
  'a timer far in the past that keeps rescheduling itself %i ms later does not starve other commands',
  async (stepMs) => {
    await using cluster = await openTestCluster(diary, { members: 1 });
    await cluster.state.tick(1, stepMs);
    expect(await cluster.state.stop()).toBe(true);
  },
);

it('timers scheduled for past times run in time order, even after a later timer has run', async () => {
  await using cluster = await openTestCluster(diary, { members: 1 });
  await cluster.state.plan([[0]]).then(() => cluster.advance(100));
  await cluster.state.plan([[-1], [-2]]).then(() => cluster.advance(100));
  expect(await cluster.state.order()).toEqual([0, -2, -1]);
});

const cache = defineState(
  { values: map<number, true>(), timers: schedule() },
  {
    fill({ values }, expiresAt: number): void {
      for (let key = 0; key < 1200; key++) values.set(key, true, { expiresAt });
    },
    planPast: ({ timers }): string => timers.add('count', [], { at: 1, id: 'past' }),
    count: ({ values }): number => values.size,
  },
);

/** Starts a cluster in which each commit takes 10 ms. */
async function startWithLatency(): Promise<StateCluster<typeof cache>> {
  const cluster = new StateCluster<typeof cache>();
  cluster.network = new MemoryNetwork({ clock: cluster.clock, latencyMs: 5 });
  for (const id of ids) await cluster.open(id, cache);
  await cluster.until(() => cluster.leader !== undefined);
  await cluster.settled(cluster.leader!.state.count());
  return cluster;
}

it('a timer for a past time does not reveal expired entries that await deletion', async () => {
  const cluster = await startWithLatency();
  const { state } = cluster.leader!;
  await Promise.all([state.fill(cluster.clock.wall() + 100), cluster.clock.run(102)]);
  expect(await cluster.settled(Promise.all([state.planPast(), state.count()]))).toEqual(['past', 0]);
});
