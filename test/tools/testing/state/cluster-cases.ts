import { expect, it, vi } from 'vitest';
import { openTestCluster, type Fault, type TestClusterOptions } from '../../../../src/entries/state/testing.ts';
import { seedsFor } from '../../../support/budget.ts';
import { booking, DAY_MS, nextBooking } from './programs.ts';

/** The tests that a test cluster passes on each protocol. */
export function testCluster(protocol: TestClusterOptions): void {
  it('serves calls from clients and members without advancing the clock', async () => {
    await using cluster = await openTestCluster(booking, protocol);
    const start = cluster.clock.now();
    for (const { state } of [cluster, cluster.client(), ...cluster.ids.map((id) => cluster.member(id))]) {
      expect(await state.add()).toBe(await state.total());
    }
    expect(cluster.clock.now()).toBe(start);
    await cluster.catchUp();
    expect(cluster.ids.map((id) => cluster.member(id).local.total())).toEqual([5, 5, 5]);
  });

  it.each(['crash', 'stop'] as const)(
    'keeps serving after a leader %s, and the old leader catches up when restarted',
    async (end) => {
      await using cluster = await openTestCluster(booking, protocol);
      const leader = cluster.member(await cluster.leader());
      await cluster.state.add();
      await cluster[end](leader.id);
      await expect(leader.state.total()).rejects.toThrow(`member ${leader.id} is not running; await its restart`);
      expect(await cluster.state.add()).toBe(2);
      await cluster.restart(leader.id);
      expect(leader.local.total()).toBe(2);
    },
  );

  it('supports a rolling upgrade', async () => {
    await using cluster = await openTestCluster(booking, protocol);
    await cluster.state.hold('1A', DAY_MS);
    for (const id of cluster.ids) {
      await cluster.stop(id);
      await cluster.restart(id, nextBooking);
    }
    await cluster.client(nextBooking).state.release('1A');
    expect(await cluster.state.isHeld('1A')).toBe(false);
  });

  it.each(seedsFor(1, 150))('applies each command once under random faults, seed %i', async (seed) => {
    await underFaults(protocol, seed, [1, 3, 5][seed % 3]);
  });
}

/** The slower tests, which simulate long periods or several runs. */
export function testClusterLongRuns(protocol: TestClusterOptions): void {
  it('times out without a majority, and recovers when the majority returns', async () => {
    await using cluster = await openTestCluster(booking, protocol);
    await cluster.state.add();
    for (const id of cluster.ids) await cluster.crash(id);
    await cluster.restart('a');
    const start = cluster.clock.now();
    await expect(cluster.state.total()).rejects.toMatchObject({ code: 'timeout' });
    expect(cluster.clock.now() - start).toBeCloseTo(30_000, 2);
    await expect(cluster.leader()).rejects.toThrow(/running: a\); restart members/);
    await cluster.restart('b');
    expect(await cluster.state.total()).toBe(1);
  });

  it('simulates an idle month with few messages, no leader change and no errors', async () => {
    const onError = vi.fn();
    await using cluster = await openTestCluster(booking, { ...protocol, onError });
    const leader = await cluster.leader();
    const before = await cluster.state.stamp();
    await cluster.advance(30 * DAY_MS);
    const { replica } = cluster.member(leader);
    expect(replica.transport.status().peers.reduce((sum, { sent }) => sum + sent, 0)).toBeLessThan(20_000);
    expect(replica.status().problems).toEqual([]);
    expect((await cluster.state.stamp()).time).toBe(before.time + 30 * DAY_MS);
    expect(await cluster.leader()).toBe(leader);
    expect(onError).not.toHaveBeenCalled();
  });

  it('reproduces a run from its seed, even while other clusters run concurrently', async () => {
    const first = await underFaults(protocol, 7);
    const [again, other] = await Promise.all([underFaults(protocol, 7), underFaults(protocol, 8)]);
    expect(again).toEqual(first);
    expect(other.faults).not.toEqual(first.faults);
  });
}

async function underFaults(protocol: TestClusterOptions, seed: number, members = 3) {
  const [faults, errors]: [Fault[], unknown[]] = [[], []];
  const options = { ...protocol, seed, members, snapshotEveryEntries: 20, onError: errors.push.bind(errors) };
  await using cluster = await openTestCluster(booking, options);
  const work = async (): Promise<number[]> => {
    const [{ state }, totals] = [cluster.client(), [] as number[]];
    while (totals.length < 60) totals.push(await state.add());
    return totals;
  };
  const totals = await cluster.withFaults(() => Promise.all([work(), work()]), {
    definitionFor: (_id, random) => (random() < 0.5 ? nextBooking : undefined),
    onFault: (fault) => faults.push(fault),
  });
  expect(errors).toEqual([]);
  expect(totals.flat().sort((a, b) => a - b)).toEqual(Array.from({ length: 120 }, (_, at) => at + 1));
  expect(cluster.ids.map((id) => cluster.member(id).local.total())).toEqual(cluster.ids.map(() => 120));
  return { faults, totals, last: await cluster.state.stamp() };
}
