import { casesOf, CLIENTS, type Subject } from '../cluster/cases.js';
import { Cluster, type Cost } from '../cluster/cluster.js';
import type { Case, Suite } from '../harness.js';
import { Etcd } from '../peers/etcd-load/run.js';

/*
 * What `raft-cluster` measures, for a replicated state: three members, and clients that call its functions through eight sessions.
 * Beside it the same with a log of calls, the state machine of `raft-cluster`, without and with the same sessions, and etcd. Processor time tells on a busy machine,
 * too, what a call costs.
 */
const suite: Suite = async () => {
  const typed = await Cluster.start(3, { engine: 'typed' });
  const calls = await Cluster.start(3, { engine: 'typed', replicate: 'calls' });
  const raw = await Cluster.start();
  const session = await Cluster.start(3, { engine: 'session' });
  const etcd = await Etcd.start();
  const cases = CLIENTS.flatMap((clients) => [
    ...casesWithCost(clients, typed, null),
    ...casesWithCost(clients, calls, 'a log of calls'),
    ...casesWithCost(clients, raw, 'raft-cluster'),
    ...casesWithCost(clients, session, 'raft-cluster with sessions'),
    ...(etcd === null ? [] : casesOf(clients, etcd, etcd.name)),
  ]);
  const close = async (): Promise<void> => {
    await typed.stop();
    await calls.stop();
    await raw.stop();
    await session.stop();
    await etcd?.stop();
  };
  return [{ ...cases[0]!, close }, ...cases.slice(1)];
};

function casesWithCost(clients: number, cluster: Cluster, peer: string | null): Case[] {
  let cost: Cost | null = null;
  const load: Subject['load'] = async (options) => {
    const measured = await cluster.measure(options);
    cost = measured.cost;
    return measured;
  };
  const where = ['client', 'leader', 'follower'] as const;
  return [
    ...casesOf(clients, { load, stop: () => cluster.stop() }, peer),
    ...where.map((process): Case => ({
      ...(peer !== null && { peer }),
      name: `${clients} clients, processor time of the ${process}`,
      unit: 'ns/op',
      measure: () => cost![process],
    })),
  ];
}

export default suite;
