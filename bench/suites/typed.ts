import { sideBySide } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { Suite } from '../harness.ts';

/* The load of `raft-cluster` as commands of a replicated state, through eight sessions. */
const suite: Suite = async () =>
  sideBySide([
    [null, await Cluster.start(3, { engine: 'typed' })],
    ['raft-cluster', await Cluster.start()],
  ]);

export default suite;
