import type { NodeId } from '../../../../src/entries/core.js';
import { MultiPaxosNode, type MultiPaxosNodeOptions } from '../../../../src/entries/paxos.js';
import { startLogCluster, type LogCluster, type MemberOptions } from '../../log/log-cluster.js';

type Options = MultiPaxosNodeOptions<string>;
type Cluster = LogCluster<MultiPaxosNode<string>, Options>;

export function startCluster(
  options: MemberOptions<Options> & { readonly ids?: readonly NodeId[] } = {},
): Promise<Cluster> {
  return startLogCluster<MultiPaxosNode<string>, Options>((all) => MultiPaxosNode.open(all), options);
}
