// The child process that runs one cluster, and the relays between its members.
import { loadOptionsFor, type Subject } from '../cluster/cases.js';
import { Cluster } from '../cluster/cluster.js';
import { delayed } from '../cluster/route.js';
import { atEnd } from '../compare/servers.js';
import { serve } from '../compare/subject.js';
import { Etcd } from '../peers/etcd-load/run.js';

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
