import type { Suite } from '../harness.ts';
import { Etcd } from '../peers/etcd-load/run.ts';
import { restartable, sideBySide } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import { direct } from '../cluster/route.ts';
import { CURRENT_BUILD, otherBuilds } from '../compare/builds.ts';

/*
 * A cluster as users run it: three processes with default options, TCP, journals with fsync on a real disk. A fourth
 * process has the clients, which share eight connections to the leader; each puts a value of 128 bytes when its
 * previous put was acknowledged. If etcd is installed, a Go program puts it under the same load.
 */

const suite: Suite = async () => {
  const contenders = [CURRENT_BUILD, ...otherBuilds()].map(
    (build) => [build.peer ?? null, restartable(() => Cluster.start(3, {}, direct, build))] as const,
  );
  const etcd = await Etcd.prepare();
  if (etcd !== null) contenders.push([etcd, restartable(async () => (await Etcd.start())!)]);
  return sideBySide(contenders);
};

export default suite;
