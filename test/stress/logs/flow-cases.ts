/** The scenarios that the quick tests run with the load on the leader, and the system tests with it on the followers. */
import { expect } from 'vitest';
import { HALF_LOADS, LIGHT_LOAD, SHORT_LOG, utilization, WAN } from './scenarios.ts';
import type { Subject } from './subjects.ts';

export function slowLinkCases({ it, open }: Subject): void {
  const withSnapshot = { ...WAN, snapshotMb: 12, options: SHORT_LOG };

  it('sends large commands once, although heartbeats overtake them', async () => {
    await using cluster = await open({ ...WAN, isParallel: true });
    const { errors, copies } = await cluster.run(HALF_LOADS['commands of 1 MB'], 3200);
    expect([errors, copies]).toEqual([[], expect.closeTo(1, 1)]);
  });

  it('sends reordered commands once', async () => {
    await using cluster = await open({ ...WAN, jitterMs: 60 });
    expect((await cluster.run(HALF_LOADS['steady commands'], 2000)).copies).toBeLessThan(1.2);
  });

  it('does not keep resending entries to a member that is down', async () => {
    await using cluster = await open(WAN);
    const [, down] = cluster.byRole;
    await cluster.crash(down);
    await cluster.run({ bytes: 200_000, everyMs: 5000 }, 5000);
    expect(cluster.network.bytesTo.get(down)).toBeLessThan(300_000);
  });

  it("uses most of the link's bandwidth to transfer a snapshot", async () => {
    await using cluster = await open(withSnapshot);
    expect(utilization(12, await cluster.installed(await cluster.leaveBehind()))).toBeGreaterThan(0.7);
  });

  it('resumes a snapshot after an outage', async () => {
    await using cluster = await open(withSnapshot);
    const [[leader], { network }, late] = [cluster.byRole, cluster, await cluster.leaveBehind()];
    await cluster.until(() => network.bytesTo.get(late)! > 8e6);
    network.cuts.add(`${leader}>${late}`);
    await cluster.clock.run(7000);
    network.cuts.clear();
    await cluster.installed(late, 15_000);
    expect(network.bytesTo.get(late)).toBeLessThan(16e6);
  });

  it('starts a snapshot over if its receiver restarts', async () => {
    await using cluster = await open(withSnapshot);
    const late = await cluster.leaveBehind();
    await cluster.until(() => cluster.network.bytesTo.get(late)! > 8e6);
    await cluster.crash(late);
    await cluster.start(late);
    expect(await cluster.installed(late)).toBeLessThan(9000);
  });

  it('lists a member in `problems` while new snapshots keep restarting its transfer', async () => {
    const options = { ...SHORT_LOG, snapshotEveryEntries: 10, maxTrailingEntries: 5 };
    await using cluster = await open({ ...withSnapshot, options });
    const late = await cluster.leaveBehind();
    const isListed = () =>
      cluster.leader!.status().problems.some(({ member, isRunning }) => member === late && isRunning);
    const stop = cluster.offer(LIGHT_LOAD);
    expect(await cluster.until(isListed, 15_000)).toBeGreaterThan(3000);
    await stop();
    await cluster.converged();
    await cluster.until(() => !isListed(), 2000);
  });
}

export function outageCases({ it, open }: Subject): void {
  it.each([100, 100_000])(
    'resends a lost command of %i bytes promptly, even after an outage delayed an earlier response',
    async (bytes) => {
      await using cluster = await open({ roundTripMs: 20 });
      const [[leader, follower, other], { cuts }] = [cluster.byRole, cluster.network];
      const load = { bytes, everyMs: 100 };
      await cluster.run(load, 300);
      cuts.add(`${follower}>${leader}`);
      await cluster.run(load, 100);
      await cluster.clock.run(10_000);
      cuts.clear();
      await cluster.clock.run(1000);
      await cluster.crash(other);
      cuts.add(`${leader}>${follower}`);
      cluster.clock.after(5, () => cuts.clear());
      const { errors, slowestMs } = await cluster.run(load, 100);
      expect(errors).toEqual([]);
      expect(slowestMs).toBeLessThan(500);
    },
  );
}
