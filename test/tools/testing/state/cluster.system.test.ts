import { describe, expect, it, vi } from 'vitest';
import { MultiPaxosNode } from '../../../../src/entries/paxos.js';
import { openTestCluster, type Fault, type TestClusterOptions } from '../../../../src/entries/state/testing.js';
import { ZabNode } from '../../../../src/entries/zab.js';
import { budget } from '../../../budget.js';
import { booking, DAY_MS, nextBooking } from './programs.js';

const protocols: [string, TestClusterOptions][] = [
  ['Raft', {}],
  ['Zab', { openNode: (parts) => ZabNode.open(parts) }],
  ['Multi-Paxos', { openNode: (parts) => MultiPaxosNode.open(parts) }],
];

describe.each(protocols)('a test cluster on %s', (_, protocol) => {
  it('answers clients and members without moving the clock', async () => {
    await using cluster = await openTestCluster(booking, protocol);
    const start = cluster.clock.now();
    for (const { state } of [cluster, cluster.client(), ...cluster.ids.map((id) => cluster.member(id))]) {
      expect(await state.add()).toBe(await state.total());
    }
    expect(cluster.clock.now()).toBe(start);
    await cluster.catchUp();
    expect(cluster.ids.map((id) => cluster.member(id).local.total())).toEqual([5, 5, 5]);
  });

  it.each(['crash', 'stop'] as const)('goes on after a %s of the leader, which catches up later', async (end) => {
    await using cluster = await openTestCluster(booking, protocol);
    const leader = cluster.member(await cluster.leader());
    await cluster.state.add();
    await cluster[end](leader.id);
    await expect(leader.state.total()).rejects.toThrow(`member ${leader.id} is not running; await its restart`);
    expect(await cluster.state.add()).toBe(2);
    await cluster.restart(leader.id);
    expect(leader.local.total()).toBe(2);
  });

  it('times out without a majority, and works again with one', async () => {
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

  it('is upgraded one member at a time', async () => {
    await using cluster = await openTestCluster(booking, protocol);
    await cluster.state.hold('1A', DAY_MS);
    for (const id of cluster.ids) {
      await cluster.stop(id);
      await cluster.restart(id, nextBooking);
    }
    await cluster.client(nextBooking).state.release('1A');
    expect(await cluster.state.isHeld('1A')).toBe(false);
  });

  it('passes an idle month with little work, the same leader and no failure', async () => {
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

  async function underFaults(seed: number, members = 3) {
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

  it('applies each command once under random faults', async () => {
    for (let seed = 1; seed <= budget(6, 150); seed++) await underFaults(seed, [1, 3, 5][seed % 3]);
  });

  it('repeats a run by its seed, also next to other runs', async () => {
    const first = await underFaults(7);
    const [again, other] = await Promise.all([underFaults(7), underFaults(8)]);
    expect(again).toEqual(first);
    expect(other.faults).not.toEqual(first.faults);
  });
});

describe('the faults of a test cluster', () => {
  it.each(['partition', 'isolate'] as const)('%s cuts the leader off until heal', async (cut) => {
    await using cluster = await openTestCluster(booking, { members: ['x', 'y', 'z'] });
    const old = cluster.member(await cluster.leader());
    if (cut === 'isolate') cluster.isolate(old.id);
    else cluster.partition([old.id]);
    expect(await cluster.leader()).not.toBe(old.id);
    await cluster.client().state.add();
    await cluster.catchUp();
    await expect(old.state.total()).rejects.toMatchObject({ code: 'timeout' });
    expect(old.local.total()).toBe(0);
    cluster.heal();
    await cluster.catchUp();
    expect(old.local.total()).toBe(1);
  });

  it('keeps a client on the side that it was put on', async () => {
    await using cluster = await openTestCluster(booking);
    const client = cluster.client();
    cluster.partition(['a', client.id]);
    await expect(client.state.add()).rejects.toMatchObject({ code: 'timeout' });
    expect(await cluster.state.add()).toBe(1);
  });

  it('loses, delays and duplicates messages', async () => {
    await using cluster = await openTestCluster(booking);
    cluster.disturb({ duplication: 1, maxDelayMs: 50 });
    const start = cluster.clock.now();
    expect([await cluster.state.add(), await cluster.state.add()]).toEqual([1, 2]);
    expect(cluster.clock.now()).toBeGreaterThan(start);
    cluster.disturb({ loss: 1 });
    await expect(cluster.state.total()).rejects.toMatchObject({ code: 'timeout' });
    cluster.heal();
    expect(await cluster.state.total()).toBe(2);
  });

  it('gives a member a wrong wall clock', async () => {
    await using cluster = await openTestCluster(booking, { members: 1 });
    cluster.setClockOffset('a', DAY_MS);
    await cluster.advance(10_000); // until it is believed
    expect((await cluster.state.stamp()).time).toBe(cluster.clock.wall() + DAY_MS);
  });

  it('causes every kind of fault', async () => {
    await using cluster = await openTestCluster(booking);
    const types = new Set<string>();
    const workload = async (): Promise<void> => {
      for (let seconds = 0; seconds < 600 && types.size < 6; seconds++) await cluster.advance(1000);
    };
    await cluster.withFaults(workload, { onFault: ({ type }) => types.add(type) });
    expect([...types].sort()).toEqual(['crash', 'heal', 'isolate', 'partition', 'restart', 'stop']);
  });

  it('repairs the cluster after a workload that throws, and reports a restart that fails', async () => {
    await using cluster = await openTestCluster(booking);
    const failing = cluster.withFaults(() => cluster.advance(20_000).then(() => Promise.reject(new Error('mine'))));
    await expect(cluster.withFaults(() => {})).rejects.toThrow(/await the earlier withFaults/);
    await expect(failing).rejects.toThrow('mine');
    expect(cluster.ids.filter((id) => !cluster.member(id).isRunning)).toEqual([]);
    const wrong = cluster.withFaults(() => cluster.advance(60_000), { definitionFor: () => 5 as never });
    await expect(wrong).rejects.toThrow(/definition is 5/);
  });

  it('can be closed while faults strike', async () => {
    const cluster = await openTestCluster(booking);
    const ended = cluster.withFaults(() => cluster.advance(DAY_MS)).catch((error: unknown) => error);
    await cluster.advance(10_000);
    await cluster.close();
    expect(await ended).toMatchObject({ code: 'closed' });
  });

  it('names wrong input and the remedy', async () => {
    await expect(openTestCluster(booking, { members: 0 })).rejects.toThrow(/members is 0/);
    await expect(openTestCluster(booking, { members: ['a', 'a'] })).rejects.toThrow(/"a".*only once/);
    await using cluster = await openTestCluster(booking);
    expect(() => cluster.member('d')).toThrow('id is "d"; it must be the id of a member: a, b, c');
    await expect(cluster.crash('d')).rejects.toMatchObject({ code: 'invalid-option' });
    await expect(cluster.restart('a')).rejects.toThrow(/"a".*crash or stop it first/);
    await cluster.crash('a');
    await expect(cluster.stop('a')).rejects.toThrow(/member a is not running/);
    expect(() => cluster.isolate('d')).toThrow(/a, b, c, client-1/);
    expect(() => cluster.partition('a' as never)).toThrow(/a list of ids/);
    expect(() => cluster.partition(['a'], ['a'])).toThrow(/only one group/);
    expect(() => cluster.disturb({ loss: 5 })).toThrow(/loss is 5/);
    expect(() => cluster.setClockOffset('b', NaN)).toThrow(/ms is NaN/);
  });
});
