import { sideBySide } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { Case, Suite } from '../harness.ts';
import { ZooKeeper } from '../peers/zookeeper/run.ts';

/*
 * Runs the `raft-cluster` load on Zab, compared with our Raft and, if installed, ZooKeeper. `docs/performance.md`
 * describes the method.
 */

const CLIENTS = [1, 64];

const suite: Suite = async () => {
  const zooKeeper = await ZooKeeper.start();
  await zooKeeper?.warmUp();
  const ours = [
    [null, await Cluster.start(3, { engine: 'zab' })],
    ['our Raft', await Cluster.start()],
  ] as const;
  if (zooKeeper === null) return sideBySide(ours, CLIENTS);
  // Runs last in each round, so it describes the load with the most clients. A value near 1 means that the client is
  // the bottleneck.
  const busy: Case = {
    name: `${CLIENTS.at(-1)} clients, share of a core that they use`,
    peer: zooKeeper.name,
    unit: 'ratio',
    measure: () => zooKeeper.clientShare,
  };
  return [...sideBySide([...ours, [zooKeeper.name, zooKeeper]], CLIENTS), busy];
};

export default suite;
