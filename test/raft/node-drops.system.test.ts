import { describe, expect, it } from 'vitest';
import type { NodeId, Transport } from '../../src/entries/core.ts';
import type { LeaderLogMessage } from '../../src/raft/leader-log/messages.ts';
import { intercept } from '../host/requests/intercept.ts';
import { line, numberedLines, startCluster, write } from './node-cluster.ts';

/** Makes the Raft channel drop the next message of a type to each member, as a full queue does. */
function dropNext(transport: Transport, type: LeaderLogMessage['type']): Set<NodeId> {
  const dropped = new Set<NodeId>();
  intercept(transport, 'raft', (to, message, send) => {
    const { type: sent, entries } = message as { readonly type: string; readonly entries?: readonly unknown[] };
    if (sent !== type || entries?.length === 0 || dropped.has(to)) return send();
    dropped.add(to);
    return 'queue-full';
  });
  return dropped;
}

describe('a message that the transport drops at once', () => {
  it('is resent without waiting for a heartbeat if it carried entries', async () => {
    const cluster = await startCluster({ electionTimeoutMs: 1000, heartbeatIntervalMs: 400 });
    const leader = await cluster.leader();
    await write(cluster, leader, 'so that entries flow');
    await cluster.run(405); // a heartbeat has just been sent
    const dropped = dropNext(leader.transport, 'appendEntries');
    const before = cluster.clock.now();
    await cluster.settled(leader.node.propose(line('x')));
    expect(dropped.size).toBe(2);
    expect(cluster.clock.now() - before).toBeLessThan(10);
  });

  it('is resent after a heartbeat if it carried a snapshot chunk', async () => {
    const cluster = await startCluster({
      electionTimeoutMs: 1000,
      snapshotEveryEntries: 10,
      trailingEntries: 0,
      maxTrailingEntries: 0,
    });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, ...numberedLines(50));
    const dropped = dropNext(leader.transport, 'installSnapshot');
    const { notebook } = await cluster.start(away!);
    await cluster.until('the loss', () => dropped.size === 1);
    const before = cluster.clock.now();
    await cluster.until('the snapshot', () => notebook.restored > 0);
    expect(cluster.clock.now() - before).toBeLessThan(50);
  });
});
