import { describe, expect } from 'vitest';
import { budget } from '../../support/budget.ts';
import type { Setup } from './cluster.ts';
import { HALF_LOADS, LIGHT_LOAD, LOSSLESS, SHORT_LOG, utilization, WAN } from './scenarios.ts';
import { NODES, SUBJECTS } from './subjects.ts';

const snapshotMb = budget(30, 200);
const steady = HALF_LOADS['steady commands'];

const FAULTS = {
  '1 % loss': { ...WAN, loss: 0.01 },
  '1 % loss and messages of 40 kB': { ...WAN, loss: 0.01, maxMessageBytes: 40_000 },
  'a slow disk': { ...WAN, diskMs: 300 },
  'a slow state machine': { ...WAN, workMs: 100 },
} satisfies Record<string, Setup>;

describe.each(budget(NODES, SUBJECTS))('%s', (_, { it, open, loadOn }) => {
  describe.each(Object.entries(LOSSLESS))('on %s', (_, network) => {
    it.each(Object.entries(HALF_LOADS))('commits all %s, and sends each byte about once', async (_, load) => {
      await using cluster = await open(network);
      const { errors, copies } = await cluster.run(load, budget(9600, 48_000));
      expect(errors).toEqual([]);
      expect(copies).toBeLessThanOrEqual(1.2);
    });

    it('uses most of the bandwidth for a snapshot', async () => {
      await using cluster = await open({ ...network, snapshotMb, options: SHORT_LOG });
      expect(utilization(snapshotMb, await cluster.installed(await cluster.leaveBehind()))).toBeGreaterThan(0.7);
    });
  });

  describe.each(Object.entries(FAULTS))('with %s', (_, setup) => {
    // A forwarded proposal is never sent again, so it times out if its own packet is lost.
    const lostShare = loadOn === 'followers' && 'loss' in setup ? 4 * setup.loss : 0;
    function expectCommitted({ errors, offered, committed }: { errors: string[]; offered: number; committed: number }) {
      expect(errors.filter((code) => lostShare === 0 || code !== 'timeout')).toEqual([]);
      expect(offered - committed).toBeLessThanOrEqual(Math.ceil(lostShare * offered));
    }

    it('commits all commands, with few repeats', async () => {
      await using cluster = await open(setup);
      const outcome = await cluster.run(steady, budget(9600, 48_000));
      expectCommitted(outcome);
      expect(outcome.copies).toBeLessThan(1.5);
      await cluster.converged(5000);
    });

    it('transfers a snapshot once, while commands commit', async () => {
      await using cluster = await open({ ...setup, snapshotMb, options: SHORT_LOG });
      const [late, stop] = [await cluster.leaveBehind(), cluster.offer(LIGHT_LOAD)];
      await cluster.installed(late, 1500 * snapshotMb);
      expectCommitted(await stop());
      expect(cluster.network.bytesTo.get(late)).toBeLessThan(1.2e6 * snapshotMb);
      await cluster.converged(5000);
    });
  });

  it("gives a snapshot only the free bandwidth of the leader's uplink", async () => {
    await using cluster = await open({
      ...WAN,
      sharesUplink: true,
      snapshotMb,
      options: SHORT_LOG,
    });
    const [late, stop] = [await cluster.leaveBehind(), cluster.offer({ ...steady, everyMs: 40 })];
    expect(utilization(snapshotMb, await cluster.installed(late, 1000 * snapshotMb))).toBeGreaterThan(0.7 * 0.75);
    const { errors, slowestMs } = await stop();
    expect(errors).toEqual([]);
    // A follower also waits for the commit notice, which passes through the uplink's queue after the entry.
    expect(slowestMs).toBeLessThan(loadOn === 'leader' ? 1000 : 2000);
  });

  it.each([2, 10])('keeps the link busy with useful work at %i times its capacity, and recovers', async (factor) => {
    await using cluster = await open(WAN);
    const start = cluster.clock.now();
    const { committed } = await cluster.run({ bytes: 250_000, everyMs: 100, count: factor }, 15_000);
    expect(utilization(committed / 4, cluster.clock.now() - start)).toBeGreaterThan(0.7);
    expect((await cluster.run(LIGHT_LOAD, 2000)).slowestMs).toBeLessThan(500);
  });
});
