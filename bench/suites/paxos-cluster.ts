import { sideBySide } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { Suite } from '../harness.ts';

/* Runs the `raft-cluster` load on Multi-Paxos, side by side with our Raft. */
const suite: Suite = async () => {
  const paxos = await Cluster.start(3, { engine: 'paxos' });
  const raft = await Cluster.start();
  return sideBySide([
    [null, paxos],
    ['our Raft', raft],
  ]);
};

export default suite;
