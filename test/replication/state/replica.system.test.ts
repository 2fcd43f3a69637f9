import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { counter, defineState, openClient } from '../../../src/entries/state.ts';
import { CountingClock } from '../../host/driver/counting-clock.ts';
import { intercept } from '../../host/requests/intercept.ts';
import { budget, isThorough } from '../../support/budget.ts';
import { FEW_HEARTBEATS, ids, StateCluster } from './cluster.ts';
import { store } from './replica-setup.ts';

describe('the log of a state', () => {
  it('batches 100 concurrent commands into fewer than 10 entries', async () => {
    const cluster = await StateCluster.start(store);
    const client = cluster.client(store);
    await cluster.clock.run(3000);
    const { node } = cluster.leader!;
    const before = node.status().lastIndex;
    await cluster.settled(Promise.all(Array.from({ length: 100 }, () => client.state.add())));
    expect(node.status().lastIndex - before).toBeLessThan(10);
    expect(await cluster.settled(client.state.adds())).toBe(100);
  });
});

describe('a client of a state', () => {
  it('has each command applied exactly once across leader crashes', async () => {
    const cluster = await StateCluster.start(store);
    const client = cluster.client(store);
    let added = 0;
    for (let round = 0; round < budget(3, 6); round++) {
      const calls = Array.from({ length: 20 }, () => client.state.add());
      added += calls.length;
      await cluster.clock.run(3);
      const id = cluster.leader?.node.status().id;
      if (id !== undefined) await cluster.crash(id);
      const results = await cluster.settled(Promise.all(calls));
      expect(Math.max(...results)).toBe(added);
      if (id !== undefined) await cluster.open(id, store);
    }
    expect(await cluster.settled(client.state.adds())).toBe(added);
  });

  it('opens a single new session when many commands find its session expired', async () => {
    const cluster = await StateCluster.start(store, FEW_HEARTBEATS);
    const client = cluster.client(store);
    await cluster.settled(client.state.add());
    await cluster.clock.run(760_000);
    const results = await cluster.settled(Promise.all(Array.from({ length: 200 }, () => client.state.add())));
    expect(Math.max(...results)).toBe(201);
    expect(cluster.leader!.status().sessions.sessions).toBe(4);
    await cluster.settled(client.close());
    expect(cluster.leader!.status().sessions.sessions).toBe(3); // the members' own sessions
  });

  it('keeps working after all the members that it started with are replaced', async () => {
    const cluster = await StateCluster.start(store, FEW_HEARTBEATS);
    const client = cluster.client(store);
    await cluster.settled(client.state.put('k', 1));
    for (const [old, next] of [
      ['a', 'd'],
      ['b', 'e'],
      ['c', 'f'],
    ] as const) {
      await cluster.open(next, store, { ...FEW_HEARTBEATS, members: {} });
      const change = (member: object): Promise<void> =>
        cluster.settled(cluster.leader!.node.changeMembers(member as never));
      await change({ type: 'add', member: { id: next, address: null }, as: 'voter' });
      await change({ type: 'remove', member: old });
      await cluster.clock.run(70_000); // long enough for the client to refresh its member list
      await cluster.until(() => cluster.leader !== undefined && cluster.leader.node.status().id !== old);
      await cluster.crash(old);
    }
    expect(await cluster.settled(client.state.get('k'))).toBe(1);
  });

  it('has its idle session expired after ten minutes, even with no other traffic', async () => {
    const cluster = await StateCluster.start(store, FEW_HEARTBEATS);
    const client = cluster.client(store);
    await cluster.settled(client.state.add());
    await cluster.clock.run(60_000);
    expect(cluster.leader!.status().sessions).toMatchObject({ sessions: 4, limits: { sessionTimeoutMs: 600_000 } });
    await cluster.clock.run(700_000);
    expect(cluster.leader!.status().sessions.sessions).toBe(3); // the members' own sessions
  });

  // replica.test.ts covers this for many commands at once.
  it.runIf(isThorough)('opens a new session after its session expires', async () => {
    const cluster = await StateCluster.start(store, FEW_HEARTBEATS);
    const [client, other] = [cluster.client(store), cluster.client(store)];
    await cluster.settled(client.state.add());
    for (let i = 0; i < 4; i++) {
      await cluster.settled(other.state.add());
      await cluster.clock.run(220_000);
    }
    expect(cluster.leader!.status().sessions.sessions).toBe(4); // the members and the other client
    expect(await cluster.settled(client.state.add())).toBe(6);
  });
});

describe('replica.applied', () => {
  it('waits until a call is applied locally, or rejects with an unknown outcome', async () => {
    const { cluster, late } = await StateCluster.startWithLateFollower(store);
    const seen = late.applied(() => late.state.add()).then(() => late.local.adds());
    expect(await cluster.settled(seen)).toBe(1);
    const addThenCut = async (): Promise<void> => {
      await late.state.add();
      for (const id of ids) if (id !== late.transport.id) cluster.network.disconnect(id, late.transport.id);
    };
    expect(await cluster.rejection(late.applied(addThenCut))).toMatchObject({ outcome: 'unknown' });
  });
});

const adds = defineState(
  { adds: counter() },
  { add: ({ adds }, ..._: unknown[]) => adds.add() },
  { adds: ({ adds }) => adds.value },
);

describe('a client', () => {
  it('keeps trying to open its session only while a command is waiting', async () => {
    const cluster = new StateCluster<typeof adds>();
    const timers = new CountingClock(cluster.clock);
    const client = cluster.client(adds, { clock: timers });
    const giveUp = (): Promise<unknown> => {
      const controller = new AbortController();
      cluster.clock.after(100, () => controller.abort('enough'));
      return cluster.rejection(client.with({ signal: controller.signal }).add());
    };
    expect(await giveUp()).toBe('enough');
    const timersBefore = timers.total;
    await cluster.clock.run(5000);
    expect(timers.total).toBe(timersBefore);
    const patient = client.state.add();
    await giveUp();
    for (const id of ids) await cluster.open(id, adds);
    expect(await cluster.settled(patient)).toBe(1);
  });

  it('rejects invalid calls before sending them, and all calls after `close()`', async () => {
    const client = new StateCluster<typeof adds>().client(adds);
    await expect(client.state.add(...new Array<number>(256).fill(0))).rejects.toThrow('256 arguments');
    await client.close();
    await expect(client.state.add()).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
  });

  it('frees its channel when it cannot be opened', async () => {
    const transport = new StateCluster().network.transport('client');
    expect(() => openClient({ transport, members: [], state: adds })).toThrow('at least one member');
    await openClient({ transport, members: ['a'], state: adds }).close();
  });

  it('does not retry a command in a new session if its response was lost and its session expired', async () => {
    const cluster = await StateCluster.start(adds, FEW_HEARTBEATS);
    const transport = cluster.network.transport('cut-off');
    const [client, leader] = [cluster.client(adds, { transport, callTimeoutMs: 2 ** 30 }), cluster.leader!];
    await cluster.settled(client.state.add());
    intercept(leader.transport, 'raft/calls', (to, _, send) => (to === transport.id && !isHealed ? null : send()));
    let isHealed = false;
    const lost = client.state.add();
    await cluster.until(() => leader.local.adds() === 2);
    for (const id of ids) cluster.network.disconnect(id, transport.id);
    await cluster.until(() => leader.status().sessions.sessions === ids.length + 1);
    await cluster.clock.run(700_000);
    expect(leader.status().sessions.sessions).toBe(ids.length);
    isHealed = true;
    for (const id of ids) cluster.network.connect(id, transport.id);
    expect(await cluster.rejection(lost)).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
    expect(await cluster.settled(client.state.add())).toBe(3);
  });
});

describe('a member', () => {
  it('calls `onApplied` after installing a snapshot, even if no entry follows', async () => {
    const cluster = new StateCluster<typeof adds>();
    for (const id of ids) await cluster.open(id, adds, { trailingEntries: 0, maxTrailingEntries: 0 });
    await cluster.clock.run(8000);
    const leader = cluster.leader!;
    const late = [...cluster.replicas.values()].find((replica) => replica !== leader)!;
    for (const id of ids) if (id !== late.transport.id) cluster.network.disconnect(id, late.transport.id);
    for (let i = 0; i < 3; i++) await cluster.settled(leader.state.add());
    await cluster.settled(leader.node.snapshot());
    const [seen, installed] = [[] as number[], vi.fn()];
    late.onApplied(() => void seen.push(late.local.adds()));
    late.node.on('installed', installed);
    for (const id of ids) if (id !== late.transport.id) cluster.network.connect(id, late.transport.id);
    await cluster.until(() => installed.mock.calls.length > 0);
    expect(seen).toEqual([3]);
  });

  it('rejects custom requests if it has no `onRequest`', async () => {
    const cluster = await StateCluster.start(adds);
    expect(await cluster.rejection(cluster.client(adds).ask('anything'))).toMatchObject({ code: 'malformed' });
  });

  it('reports failed maintenance, but not ordinary leader changes', async () => {
    const [cluster, onError] = [new StateCluster<typeof adds>(), vi.fn()];
    for (const id of ids) await cluster.open(id, adds, { onError });
    await cluster.until(() => cluster.leader !== undefined);
    await cluster.crash(cluster.leader!.transport.id);
    await cluster.clock.run(5000);
    expect(onError).not.toHaveBeenCalled();
    const alone = await cluster.open('z', adds, { onError, members: { z: null } });
    vi.spyOn(alone.node, 'propose').mockRejectedValue(new QuorateError('too-large', 'no'));
    await cluster.clock.run(1000);
    expect(onError).toHaveBeenCalledWith(expect.objectContaining({ code: 'too-large' }));
  });
});
