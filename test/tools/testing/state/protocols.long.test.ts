import { describe } from 'vitest';
import { MultiPaxosNode } from '../../../../src/entries/paxos.ts';
import type { TestClusterOptions } from '../../../../src/entries/state/testing.ts';
import { ZabNode } from '../../../../src/entries/zab.ts';
import { testCluster, testClusterLongRuns } from './cluster-cases.ts';

describe('a test cluster on Raft', () => testClusterLongRuns({}));

describe.each<[string, TestClusterOptions]>([
  ['Zab', { openNode: (parts) => ZabNode.open(parts) }],
  ['Multi-Paxos', { openNode: (parts) => MultiPaxosNode.open(parts) }],
])('a test cluster on %s', (_, protocol) => {
  testCluster(protocol);
  testClusterLongRuns(protocol);
});
