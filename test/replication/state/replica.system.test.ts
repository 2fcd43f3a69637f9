import { describe, expect, it } from 'vitest';
import { isThorough } from '../../budget.js';
import { FEW_HEARTBEATS, StateCluster } from './cluster.js';
import { store } from './replica-setup.js';

describe('a client of a state', () => {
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
