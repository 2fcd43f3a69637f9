import { describe, expect, it } from 'vitest';
import { intercept } from '../../io/requests/intercept.js';
import { FEW_HEARTBEATS, ids, StateCluster } from './cluster.js';
import { adds } from './edges-setup.js';

describe('a client', () => {
  it('does not send a command again in a new session, when its answer was lost and its session has expired', async () => {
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
