import { counter, defineState, type Replica } from '../../../src/entries/state.js';
import type { StateCluster } from './cluster.js';

export const adds = defineState(
  { adds: counter() },
  { add: ({ adds }) => adds.add() },
  { adds: ({ adds }) => adds.value },
);
type Cluster = StateCluster<typeof adds>;

export async function join(
  cluster: Cluster,
  id: string,
  role: 'voter' | 'learner' = 'voter',
): Promise<Replica<typeof adds>> {
  const replica = await cluster.open(id, adds, { members: {} });
  await cluster.settled(cluster.leader!.node.changeMembers({ type: 'add', member: { id, address: null }, role }));
  return replica;
}
