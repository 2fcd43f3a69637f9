import { describe, expect, it } from 'vitest';
import { counter, defineState, type Replica } from '../../../src/entries/state.ts';
import { ids, StateCluster } from './cluster.ts';

const adds = defineState({ adds: counter() }, { add: ({ adds }) => adds.add() }, { adds: ({ adds }) => adds.value });
type Cluster = StateCluster<typeof adds>;

async function join(cluster: Cluster, id: string, role: 'voter' | 'learner' = 'voter'): Promise<Replica<typeof adds>> {
  const replica = await cluster.open(id, adds, { members: {} });
  await cluster.settled(cluster.leader!.node.changeMembers({ type: 'add', member: { id, address: null }, role }));
  return replica;
}

describe('a member, after membership changes', () => {
  it.each(['voter', 'learner'] as const)('routes commands to the leader after joining as a %s', async (role) => {
    const cluster = await StateCluster.start(adds);
    const joined = await join(cluster, 'd', role);
    expect(await cluster.settled(joined.applied(() => joined.state.add()))).toBe(1);
    expect(joined.local.adds()).toBe(1);
  });

  it('routes commands to the leader after learning the membership from a snapshot', async () => {
    const cluster = new StateCluster<typeof adds>();
    for (const id of ids) await cluster.open(id, adds, { snapshotEveryEntries: 10, maxTrailingEntries: 1 });
    for (let i = 0; i < 30; i++) await cluster.settled(cluster.replicas.get('a')!.state.add());
    const joined = await join(cluster, 'd');
    expect(await cluster.settled(joined.state.add())).toBe(31);
  });

  it('completes a command that was called before it joined', async () => {
    const cluster = await StateCluster.start(adds);
    const joining = await cluster.open('d', adds, { members: {} });
    const added = joining.state.add();
    const member = { id: 'd', address: null };
    await cluster.settled(cluster.leader!.node.changeMembers({ type: 'add', member, role: 'voter' }));
    expect(await cluster.settled(added)).toBe(1);
  });

  it('routes commands to the leader after all its original peers were replaced', async () => {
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
