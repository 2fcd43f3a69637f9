import type { Suite } from '../harness.js';
import { Etcd } from '../peers/etcd-load/run.js';
import { sideBySide } from '../cluster/cases.js';
import { Cluster } from '../cluster/cluster.js';

/*
 * A cluster as users run it: three processes with default options, TCP, journals with fsync on a real disk. A fourth
 * process has the clients, which share eight connections to the leader; each puts a value of 128 bytes when its
 * previous put was acknowledged. If etcd is installed, a Go program puts it under the same load.
 */

const suite: Suite = async () => {
  const cluster = await Cluster.start();
  const etcd = await Etcd.start();
  return sideBySide([[null, cluster], ...(etcd === null ? [] : [[etcd.name, etcd] as const])]);
};

export default suite;
