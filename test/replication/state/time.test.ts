import { describe, expect, it } from 'vitest';
import { openTestCluster, type TestCluster } from '../../../src/entries/state/testing.js';
import { budget } from '../../budget.js';
import { FEW_HEARTBEATS, ids } from './cluster.js';
import { YEAR_MS, state, errorOf } from './time-setup.js';

async function restartAll(cluster: TestCluster<typeof state>, pauseMs = 0): Promise<void> {
  for (const id of cluster.ids) await cluster.crash(id);
  await cluster.advance(pauseMs);
  for (const id of cluster.ids) await cluster.restart(id);
}

describe.each([YEAR_MS, -YEAR_MS])('a clock that is off by %i ms does not move context.time', (ms) => {
  it.each(budget([3], [1, 3]))('for one command, among %i members', async (members) => {
    await using cluster = await openTestCluster(state, { members });
    await cluster.state.hold(60_000);
    for (const id of cluster.ids) cluster.setClockOffset(id, ms);
    expect([await errorOf(cluster), await cluster.state.isHeld()]).toEqual([0, true]);
  });

  it.each(ids)('on %s from its start, after all were down for a day', async (id) => {
    await using cluster = await openTestCluster(state);
    await cluster.state.time();
    cluster.setClockOffset(id, ms);
    await restartAll(cluster, 86_400_000);
    expect(await errorOf(cluster)).toBe(0);
  });
});

it.each([1, 3])('context.time follows when the clocks of all %i members are set forward', async (members) => {
  await using cluster = await openTestCluster(state, { members });
  for (const id of cluster.ids) cluster.setClockOffset(id, 3_600_000);
  await cluster.advance(15_000);
  expect(await errorOf(cluster)).toBe(3600);
});

describe.each((['updates', 'calls'] as const).slice(0, budget(1, 2)))(
  'when all clocks were wrong for long, in a log of %s',
  (replicate) => {
    async function setRight(ms: number): Promise<TestCluster<typeof state>> {
      const cluster = await openTestCluster(state, { ...FEW_HEARTBEATS, replicate });
      for (const id of ids) cluster.setClockOffset(id, ms);
      await cluster.advance(15_000);
      await cluster.state.time();
      for (const id of ids) cluster.setClockOffset(id, 0);
      await restartAll(cluster);
      return cluster;
    }

    it('time goes on, for commands and queries, and never back', async () => {
      await using cluster = await setRight(YEAR_MS);
      const before = await cluster.state.time();
      await cluster.advance(10_000);
      expect(before).toBeGreaterThan(cluster.clock.wall() + YEAR_MS / 2);
      for (const after of [await cluster.state.now(), await cluster.state.time()])
        expect(after - before).toBeCloseTo(9900, -2);
    });

    it('members say that it is ahead, until the clocks have caught up', async () => {
      await using cluster = await setRight(10_000);
      const problems = () => cluster.member('a').replica.status().problems;
      expect(problems()).toMatchObject([
        { reason: 'clock-differs', message: expect.stringContaining('context.time is') },
      ]);
      await cluster.advance(1_000_000);
      expect([await errorOf(cluster), problems()]).toEqual([0, []]);
    });
  },
);

it('an entry expires that was set while all clocks were a year ahead', async () => {
  await using cluster = await openTestCluster(state);
  for (const id of ids) cluster.setClockOffset(id, YEAR_MS);
  await cluster.advance(15_000);
  await cluster.state.hold(60_000);
  for (const id of ids) cluster.setClockOffset(id, 0);
  await restartAll(cluster);
  await cluster.advance(61_000);
  expect(await cluster.state.isHeld()).toBe(false);
});

it.each(ids)('a log of calls does not follow the clock of %s alone after a restart', async (id) => {
  await using cluster = await openTestCluster(state, {
    replicate: 'calls',
    electionTimeoutMs: 300,
    heartbeatIntervalMs: 100,
  });
  await cluster.state.time();
  cluster.setClockOffset(id, YEAR_MS);
  await restartAll(cluster);
  expect(await errorOf(cluster)).toBe(0);
});
