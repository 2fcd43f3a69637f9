import { describe, expect, it } from 'vitest';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { ids, loggingCalls } from './cluster.ts';
import { timeErrorOf, restartAll, state, YEAR_MS } from './time-setup.ts';

describe.each([YEAR_MS, -YEAR_MS])('a clock that is off by %i ms', (ms) => {
  it.each(ids)(
    'does not affect `context.time` when member %s restarts with that clock after a day-long outage',
    async (id) => {
      await using cluster = await openTestCluster(state);
      await cluster.state.time();
      cluster.setClockOffset(id, ms);
      await restartAll(cluster, 86_400_000);
      expect(await timeErrorOf(cluster)).toBe(0);
    },
  );

  it("does not affect `context.time` if only the leader's clock is wrong", async () => {
    await using cluster = await openTestCluster(state);
    cluster.setClockOffset(await cluster.leader(), ms);
    for (let i = 0; i < 40; i++) expect(await cluster.advance(500).then(() => timeErrorOf(cluster))).toBe(0);
  });
});

it('an entry set while all clocks were a year ahead still expires after its TTL', async () => {
  await using cluster = await openTestCluster(state);
  for (const id of ids) cluster.setClockOffset(id, YEAR_MS);
  await cluster.advance(15_000);
  await cluster.state.hold(60_000);
  for (const id of ids) cluster.setClockOffset(id, 0);
  await restartAll(cluster);
  await cluster.advance(61_000);
  expect(await cluster.state.isHeld()).toBe(false);
});

it.each(ids)('in a log of calls, `context.time` ignores a wrong clock on %s after a restart', async (id) => {
  await using cluster = await openTestCluster(loggingCalls(state), {
    electionTimeoutMs: 300,
    heartbeatIntervalMs: 100,
  });
  await cluster.state.time();
  cluster.setClockOffset(id, YEAR_MS);
  await restartAll(cluster);
  expect(await timeErrorOf(cluster)).toBe(0);
});
