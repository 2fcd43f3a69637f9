import type { World } from './deployment.ts';
import { networkOf } from './network.ts';
import { deployBroadcast, deployRegisters, deployState, type Network } from './replication.ts';
import { describeLifecycle } from './scenarios.ts';

const simulated = (world: World): Network => ({ connect: networkOf(world), addressOf: ({ address }) => address });

describeLifecycle('CausalBroadcast', (world) => deployBroadcast(world, simulated(world)), {
  'a restore from backup': 'it stores nothing',
});
describeLifecycle('RegisterNode', (world) => deployRegisters(world, simulated(world)), {
  'scaling from 3 to 10 to 2, with late discovery': 'its members never change',
  'a restore from backup': 'a node recovers from its peers, never from a copy',
});
describeLifecycle('a replicated state', (world) => deployState(world, simulated(world)), {
  'a month of steady load': 'its upkeep timers cannot be stretched',
  'a restore from backup': 'it is restored as its Raft log is, which logs.test.ts covers',
});
