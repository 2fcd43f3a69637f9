// The child process that runs one cluster, and the relays between its members.
import { loadOptionsFor, type Subject } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import { delayed } from '../cluster/route.ts';
import { atEnd } from '../compare/servers.ts';
import { serve } from '../compare/subject.ts';
import { Etcd } from '../peers/etcd-load/run.ts';

export type Setup = 'raft' | 'store' | 'etcd';

const ROUND_TRIP_MS = 50;
const LONGEST_ROUND_SECONDS = 3600;

serve(async (engine: Setup) => {
  const route = delayed(ROUND_TRIP_MS);
  const cluster: Subject = engine === 'etcd' ? (await Etcd.start(route))! : await Cluster.start(3, { engine }, route);
  atEnd(() => cluster.stop());
  const run = (puts: number) => cluster.load({ ...loadOptionsFor(256), puts, seconds: LONGEST_ROUND_SECONDS });
  return { 'put, 256 clients': { run } };
});
