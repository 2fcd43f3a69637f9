import { sideBySide } from '../cluster/cases.js';
import { Cluster } from '../cluster/cluster.js';
import type { Suite } from '../harness.js';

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
