import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import type { LogCluster, Open } from '../../support/log-cluster.ts';

export type Options = RaftNodeOptions<string>;
export type Cluster = LogCluster<RaftNode<string>, Options>;

/** The three logs, all typed as Raft. */
export const PROTOCOLS = [
  ['Raft', (options: Options) => RaftNode.open(options)],
  ['Multi-Paxos', (options: never) => MultiPaxosNode.open(options)],
  ['Zab', (options: never) => ZabNode.open(options)],
] as unknown as [string, Open<RaftNode<string>, Options>][];
