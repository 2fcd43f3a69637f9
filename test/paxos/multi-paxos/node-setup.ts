import { MultiPaxosNode, type MultiPaxosNodeOptions } from '../../../src/entries/paxos.ts';
import { clusterStarter } from '../../support/log-cluster.ts';

export const startCluster = clusterStarter((options: MultiPaxosNodeOptions<string>) => MultiPaxosNode.open(options));
