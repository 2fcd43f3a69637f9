import { describe, expect, it } from 'vitest';
import { openTestCluster } from '../../../../src/entries/state/testing.ts';
import { testCluster } from './cluster-cases.ts';
import { booking, DAY_MS } from './programs.ts';

describe('a test cluster on Raft', () => testCluster({}));

describe('the faults of a test cluster', () => {
  it.each(['partition', 'isolate'] as const)('`%s` disconnects the leader until `heal` is called', async (cut) => {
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

  it('keeps a client on its assigned side of a partition', async () => {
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

  it("`setClockOffset` skews a member's wall clock", async () => {
    await using cluster = await openTestCluster(booking, { members: 1 });
    cluster.setClockOffset('a', DAY_MS);
    await cluster.advance(10_000); // wait until the clock jump is accepted
    expect((await cluster.state.stamp()).time).toBe(cluster.clock.wall() + DAY_MS);
  });

  it('`withFaults` injects every kind of fault', async () => {
    await using cluster = await openTestCluster(booking);
    const types = new Set<string>();
    const workload = async (): Promise<void> => {
      for (let seconds = 0; seconds < 600 && types.size < 6; seconds++) await cluster.advance(1000);
    };
    await cluster.withFaults(workload, { onFault: ({ type }) => types.add(type) });
    expect([...types].sort()).toEqual(['crash', 'heal', 'isolate', 'partition', 'restart', 'stop']);
  });

  it('`withFaults` restarts all members when the workload throws, and rejects if a restart fails', async () => {
    await using cluster = await openTestCluster(booking);
    const failing = cluster.withFaults(() => cluster.advance(20_000).then(() => Promise.reject(new Error('mine'))));
    await expect(cluster.withFaults(() => {})).rejects.toThrow(/await the earlier withFaults/);
    await expect(failing).rejects.toThrow('mine');
    expect(cluster.ids.filter((id) => !cluster.member(id).isRunning)).toEqual([]);
    const wrong = cluster.withFaults(() => cluster.advance(60_000), {
      definitionFor: () => expect.fail('no definition'),
    });
    await expect(wrong).rejects.toThrow('no definition');
  });

  it('closing the cluster rejects a running `withFaults`', async () => {
    const cluster = await openTestCluster(booking);
    const ended = cluster.withFaults(() => cluster.advance(DAY_MS)).catch((error: unknown) => error);
    await cluster.advance(10_000);
    await cluster.close();
    expect(await ended).toMatchObject({ code: 'closed' });
  });
});
