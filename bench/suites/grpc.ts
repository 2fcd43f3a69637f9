import { CURRENT_BUILD, otherBuilds } from '../compare/builds.ts';
import { startEtcd, startStore } from '../grpc/stores.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';
import { etcdName } from '../peers/etcd-load/run.ts';
import { Pair, serverOf } from '../rpc/pair.ts';

const CONCURRENCY = 64;

/**
 * Measures 64 concurrent gRPC calls, with 128 bytes each way unless the case name says otherwise. Each comparison
 * varies only the client or only the server. The other side may be the bottleneck, so it also reports the CPU time of
 * the varied side.
 */
const suite: Suite = async () => {
  const grpcJs = peer('@grpc/grpc-js');
  const etcd = await etcdName().catch(() => void process.stderr.write('without etcd (install etcd-server for it)\n'));
  const puts = 'puts through etcd3 on three members';
  const stores: Case[] = [];
  for (const build of [CURRENT_BUILD, ...otherBuilds()])
    stores.push(...casesOf(puts, 'server', new Pair('etcd3', await startStore(build)), build.peer));
  return [
    ...casesOf('server, called by grpc-js', 'server', new Pair('grpcJs', serverOf('ours'))),
    ...casesOf('server, called by grpc-js', 'server', new Pair('grpcJs'), grpcJs),
    ...casesOf('server, called by quorate', 'server', new Pair('ours')),
    ...casesOf('server, called by quorate', 'server', new Pair('ours', serverOf('grpcJs')), grpcJs),
    ...casesOf('client, calling grpc-js', 'client', new Pair('ours', serverOf('grpcJs'))),
    ...casesOf('client, calling grpc-js', 'client', new Pair('grpcJs'), grpcJs),
    ...casesOf('server, 7 kB each way', 'server', new Pair('page', serverOf('ours'))),
    ...casesOf('server, 7 kB each way', 'server', new Pair('page', serverOf('grpcJs')), grpcJs),
    ...casesOf('server, an OTLP batch', 'server', new Pair('batch', serverOf('ours'))),
    ...casesOf('server, an OTLP batch', 'server', new Pair('batch', serverOf('grpcJs')), grpcJs),
    ...otherBuilds().flatMap((build) => [
      ...casesOf('server, called by quorate', 'server', new Pair('ours', serverOf('ours', build)), build.peer),
      ...casesOf('client, calling grpc-js', 'client', new Pair('ours', serverOf('grpcJs'), build), build.peer),
      ...casesOf('server, 7 kB each way', 'server', new Pair('page', serverOf('ours', build)), build.peer),
      ...casesOf('server, an OTLP batch', 'server', new Pair('batch', serverOf('ours', build)), build.peer),
    ]),
    ...stores,
    ...(etcd === undefined ? [] : casesOf(puts, 'server', new Pair('etcd3', await startEtcd()), etcd)),
  ];
};

/** Three cases that share one load, which the first case runs. */
function casesOf(name: string, side: 'server' | 'client', pair: Pair, peerName?: string): Case[] {
  const common = peerName === undefined ? {} : { peer: peerName };
  return [
    {
      ...common,
      name,
      unit: 'ops/s',
      measure: (seconds) => pair.load(CONCURRENCY, seconds),
      close: () => pair.close(),
    },
    { ...common, name: `${name}, p99`, unit: 'ms', measure: () => pair.p99Ms },
    { ...common, name: `${name}, processor time`, unit: 'ns/op', measure: () => pair.costNs[side] },
  ];
}

export default suite;
