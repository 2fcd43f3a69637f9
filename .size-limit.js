import { entries, optionalPackages } from './scripts/entries.js';

/**
 * What a user's bundle may grow by: each entry with everything it needs, minified and compressed with brotli, in bytes.
 * Each is about 3 % above the size. A fix may raise it.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  '.': 456_700,
  './core': 9_250,
  './id': 2_750,
  './id/node': 2_550,
  './clock': 4_150,
  './clock/broadcast': 8_100,
  './codec': 5_200,
  './host': 21_000,
  './host/sessions': 26_700,
  './quorum': 9_200,
  './quorum/analysis': 10_050,
  './config': 10_600,
  './config/node': 8_450,
  './hashing': 10_500,
  './hashing/sharding': 9_750,
  './hashing/node': 5_700,
  './balancer': 19_300,
  './balancer/layers': 23_300,
  './balancer/node': 27_100,
  './health': 8_150,
  './health/node': 8_100,
  './resilience': 27_600,
  './http': 22_200,
  './http/node': 37_000,
  './cache': 7_100,
  './cache/fleet': 20_200,
  './kubernetes': 18_700,
  './merge/replica': 29_600,
  './merge/ranges': 7_200,
  './detector': 6_350,
  './detector/heartbeats': 12_900,
  './metrics': 14_800,
  './membership': 24_800,
  './membership/node': 33_800,
  './raft': 54_100,
  './raft/core': 15_400,
  './zab': 54_300,
  './primary-backup': 61_100,
  './rpc': 40_800,
  './rpc/grpc': 51_400,
  './rpc/http': 27_200,
  './paxos': 60_000,
  './paxos/core': 22_100,
  './state': 91_800,
  './state/node': 127_800,
  './state/testing': 99_100,
  './merge': 13_400,
  './session-token': 5_100,
  './coordination': 28_600,
  './coordination/embedded': 103_500,
  './coordination/node': 139_300,
  './coordination/etcd': 17_400,
  './coordination/etcd-gateway': 16_100,
  './coordination/etcd-server': 51_700,
  './coordination/consul': 17_700,
  './coordination/zookeeper': 16_900,
  './coordination/redis': 18_800,
  './coordination/nats': 19_900,
  './coordination/postgres': 18_600,
  './coordination/sql': 21_700,
  './jobs/embedded': 122_000,
  './jobs/node': 158_300,
  './jobs': 38_500,
  './jobs/sql': 54_800,
  './jobs/redis': 47_900,
  './replicas': 15_400,
  './shards': 26_900,
  './stream': 45_100,
  './stream/embedded': 135_900,
  './stream/node': 172_000,
  './stream/sql': 52_800,
  './stream/kafka': 36_800,
  './stream/redis': 51_500,
  './stream/nats': 53_300,
  './sql': 12_600,
  './transaction': 72_200,
  './transaction/commit': 31_900,
  './transaction/rabbitmq': 7_450,
  './supervisor': 29_200,
  './inspect': 41_400,
  './inspect/node': 44_600,
  './testing': 91_200,
  './transport/memory': 4_450,
  './transport/tcp': 21_000,
  './transport/websocket': 18_600,
  './transport/websocket/node': 23_600,
  './transport/udp': 11_300,
  './transport/gossip': 14_900,
  './transport/worker': 11_100,
  './transport/custom': 14_400,
  './storage/memory': 3_750,
  './storage/file': 19_800,
  './storage/encrypted': 5_950,
};

/** Small primitives, each imported alone: minified but not compressed, in bytes. */
const singleBudgets = [
  { name: 'RoundRobin', from: ['.', './balancer'], bytes: 5_450 },
  { name: 'HashRing', from: ['.', './hashing'], bytes: 16_800 },
  { name: 'LogisticPhi', from: ['.', './detector'], bytes: 6_500 },
  { name: 'hmacSigner', from: ['./balancer/node'], bytes: 2_800 },
];

/**
 * Modules of Node come with Node, and optional packages with those who use them.
 *
 * @param {{ external?: readonly string[] }} config
 */
function modifyEsbuildConfig(config) {
  return {
    ...config,
    format: 'esm',
    logLevel: 'error', // it warns of each bare import of a chunk, and rightly drops it
    platform: 'node',
    external: [...(config.external ?? []), ...optionalPackages],
  };
}

export default entries.flatMap(({ subpath, name, output }) => [
  { name, path: output, limit: `${budgets[subpath] ?? 0} B`, modifyEsbuildConfig },
  ...singleBudgets
    .filter(({ from }) => from.includes(subpath))
    .map((single) => ({
      name: `${single.name} of ${name}, not compressed`,
      path: output,
      import: `{ ${single.name} }`,
      brotli: false,
      limit: `${single.bytes} B`,
      modifyEsbuildConfig,
    })),
]);
