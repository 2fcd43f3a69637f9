import { describe, expect, it } from 'vitest';
import { openTestCluster, type TestCluster } from '../../../src/entries/state/testing.ts';
import { budget } from '../../support/budget.ts';
import { FEW_HEARTBEATS, ids, loggingCalls } from './cluster.ts';
import { YEAR_MS, state, timeErrorOf } from './time-setup.ts';
import { restartAll } from './time-setup.ts';

describe.each([YEAR_MS, -YEAR_MS])('a sudden jump of all clocks by %i ms', (ms) => {
  it.each(budget([3], [1, 3]))('does not affect `context.time` for the next command (%i members)', async (members) => {
    await using cluster = await openTestCluster(state, { members });
    await cluster.state.hold(60_000);
    for (const id of cluster.ids) cluster.setClockOffset(id, ms);
    expect([await timeErrorOf(cluster), await cluster.state.isHeld()]).toEqual([0, true]);
  });
});

it.each([1, 3])('context.time follows when the clocks of all %i members are set forward', async (members) => {
  await using cluster = await openTestCluster(state, { members });
  for (const id of cluster.ids) cluster.setClockOffset(id, 3_600_000);
  await cluster.advance(15_000);
  expect(await timeErrorOf(cluster)).toBe(3600);
});

describe.each((['updates', 'calls'] as const).slice(0, budget(1, 2)))(
  'after all clocks ran ahead and were corrected, replicating %s',
  (format) => {
    async function afterClockCorrection(ms: number): Promise<TestCluster<typeof state>> {
      const cluster = await openTestCluster(format === 'calls' ? loggingCalls(state) : state, FEW_HEARTBEATS);
      for (const id of ids) cluster.setClockOffset(id, ms);
      await cluster.advance(15_000);
      await cluster.state.time();
      for (const id of ids) cluster.setClockOffset(id, 0);
      await restartAll(cluster);
      return cluster;
    }

    it('`context.time` keeps advancing for commands and queries, and never goes back', async () => {
      await using cluster = await afterClockCorrection(YEAR_MS);
      const before = await cluster.state.time();
      await cluster.advance(10_000);
      expect(before).toBeGreaterThan(cluster.clock.wall() + YEAR_MS / 2);
      for (const after of [await cluster.state.now(), await cluster.state.time()])
        expect(after - before).toBeCloseTo(9900, -2);
    });

    it('members report that `context.time` is ahead until the clocks catch up', async () => {
      await using cluster = await afterClockCorrection(18_000); // more than the restart takes
      const problems = () => cluster.member('a').replica.status().problems;
      expect(problems()).toMatchObject([
        { reason: 'clock-differs', message: expect.stringContaining('context.time is') },
      ]);
      await cluster.advance(1_500_000);
      expect([await timeErrorOf(cluster), problems()]).toEqual([0, []]);
    });
  },
);
