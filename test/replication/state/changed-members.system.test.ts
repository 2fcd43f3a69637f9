import { describe, expect, it } from 'vitest';
import { ids, StateCluster } from './cluster.js';
import { adds, join } from './changed-members-setup.js';

describe('a member finds the leader for its commands', () => {
  it('when all others that it began with were replaced', async () => {
    const cluster = await StateCluster.start(adds);
    const first = cluster.leader!;
    for (const id of ids.filter((other) => other !== first.transport.id)) {
      await join(cluster, `next-${id}`);
      await cluster.settled(first.node.changeMembers({ type: 'remove', member: id }));
      await cluster.crash(id);
    }
    await cluster.settled(first.node.transferLeadership());
    expect(await cluster.settled(first.state.add())).toBe(1);
  });
});
