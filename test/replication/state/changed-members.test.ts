import { describe, expect, it } from 'vitest';
import { ids, StateCluster } from './cluster.js';
import { adds, join } from './changed-members-setup.js';

describe('a member finds the leader for its commands', () => {
  it.each(['voter', 'learner'] as const)('when it has joined as a %s', async (role) => {
    const cluster = await StateCluster.start(adds);
    const joined = await join(cluster, 'd', role);
    expect(await cluster.settled(joined.applied(() => joined.state.add()))).toBe(1);
    expect(joined.local.adds()).toBe(1);
  });

  it('when it has learned of the others from a snapshot', async () => {
    const cluster = new StateCluster<typeof adds>();
    for (const id of ids) await cluster.open(id, adds, { snapshotEveryEntries: 10, maxTrailingEntries: 1 });
    for (let i = 0; i < 30; i++) await cluster.settled(cluster.replicas.get('a')!.state.add());
    const joined = await join(cluster, 'd');
    expect(await cluster.settled(joined.state.add())).toBe(31);
  });

  it('when the command was called before it joined', async () => {
    const cluster = await StateCluster.start(adds);
    const joining = await cluster.open('d', adds, { members: {} });
    const added = joining.state.add();
    const member = { id: 'd', address: null };
    await cluster.settled(cluster.leader!.node.changeMembers({ type: 'add', member, role: 'voter' }));
    expect(await cluster.settled(added)).toBe(1);
  });
});
