import type { NodeId } from '../../../src/entries/core.ts';
import { MultiPaxosNode, type MultiPaxosNodeOptions } from '../../../src/entries/paxos.ts';
import { startLogCluster, type LogCluster, type MemberOptions } from '../../host/log/log-cluster.ts';

type Options = MultiPaxosNodeOptions<string>;
type Cluster = LogCluster<MultiPaxosNode<string>, Options>;

export function startCluster(
  options: MemberOptions<Options> & { readonly ids?: readonly NodeId[] } = {},
): Promise<Cluster> {
  return startLogCluster<MultiPaxosNode<string>, Options>((all) => MultiPaxosNode.open(all), options);
}
