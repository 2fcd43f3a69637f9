import { sideBySide } from '../cluster/cases.js';
import { Cluster } from '../cluster/cluster.js';
import type { Suite } from '../harness.js';

/* The load of `raft-cluster` as commands of a replicated state, through eight sessions. */
const suite: Suite = async () =>
  sideBySide([
    [null, await Cluster.start(3, { engine: 'typed' })],
    ['raft-cluster', await Cluster.start()],
  ]);

export default suite;
