import { describe, expect, it } from 'vitest';
import { budget, isThorough } from '../../support/budget.js';
import { FEW_HEARTBEATS, ids, StateCluster } from './cluster.js';
import { store } from './replica-setup.js';

describe('the log of a state', () => {
  it('holds the commands of many callers in few entries, soon after all members are there', async () => {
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
  it('has each command applied once while leaders die', async () => {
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

  it('opens one session for all commands that find its own forgotten', async () => {
    const cluster = await StateCluster.start(store, FEW_HEARTBEATS);
    const client = cluster.client(store);
    await cluster.settled(client.state.add());
    await cluster.clock.run(760_000);
    const results = await cluster.settled(Promise.all(Array.from({ length: 200 }, () => client.state.add())));
    expect(Math.max(...results)).toBe(201);
    expect(cluster.leader!.status().sessions.sessions).toBe(4);
    await cluster.settled(client.close());
    expect(cluster.leader!.status().sessions.sessions).toBe(3); // those of the members
  });

  it('finds members that came later, when those that it knew are gone', async () => {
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
      await cluster.clock.run(70_000); // in which it asks who the members are
      await cluster.until(() => cluster.leader !== undefined && cluster.leader.node.status().id !== old);
      await cluster.crash(old);
    }
    expect(await cluster.settled(client.state.get('k'))).toBe(1);
  });

  it('is forgotten after ten minutes when it died without a word, though nobody calls anything', async () => {
    const cluster = await StateCluster.start(store, FEW_HEARTBEATS);
    const client = cluster.client(store);
    await cluster.settled(client.state.add());
    await cluster.clock.run(60_000);
    expect(cluster.leader!.status().sessions).toMatchObject({ sessions: 4, limits: { sessionTimeoutMs: 600_000 } });
    await cluster.clock.run(700_000);
    expect(cluster.leader!.status().sessions.sessions).toBe(3); // those of the members
  });

  // replica.test.ts covers this for many commands at once.
  it.runIf(isThorough)('opens another session when the log has forgotten its own', async () => {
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

describe('what a member does besides its state', () => {
  it('has applied what its calls changed, when asked to, or says that it cannot tell', async () => {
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
