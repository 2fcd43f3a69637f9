import { entries, optionalPackages } from './scripts/entries.js';

/**
 * What a user's bundle may grow by: each entry with everything it needs, minified and compressed with brotli, in bytes.
 * Each is about 3 % above the size. A fix may raise it.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  '.': 477_900,
  './core': 9_250,
  './id': 2_850,
  './id/node': 2_650,
  './clock': 4_150,
  './clock/broadcast': 8_100,
  './codec': 5_200,
  './host': 21_600,
  './host/sessions': 27_350,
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
  './resilience': 31_850,
  './http': 22_200,
  './http/node': 37_000,
  './cache': 7_100,
  './cache/fleet': 20_200,
  './kubernetes': 18_700,
  './merge/replica': 29_600,
  './merge/ranges': 7_200,
  './detector': 6_350,
  './detector/heartbeats': 12_900,
  './metrics': 18_150,
  './membership': 24_800,
  './membership/node': 33_800,
  './raft': 58_050,
  './raft/core': 15_400,
  './zab': 58_200,
  './primary-backup': 66_350,
  './rpc': 40_800,
  './rpc/grpc': 51_400,
  './rpc/http': 27_200,
  './paxos': 62_950,
  './paxos/core': 22_100,
  './state': 99_400,
  './state/node': 137_100,
  './state/testing': 106_750,
  './merge': 13_400,
  './session-token': 5_100,
  './coordination': 30_200,
  './coordination/embedded': 111_200,
  './coordination/node': 148_800,
  './coordination/etcd': 17_400,
  './coordination/etcd-gateway': 16_100,
  './coordination/etcd-server': 51_700,
  './coordination/consul': 17_700,
  './coordination/zookeeper': 16_900,
  './coordination/redis': 18_800,
  './coordination/nats': 19_900,
  './coordination/postgres': 23_150,
  './coordination/sql': 25_750,
  './jobs/embedded': 138_750,
  './jobs/node': 177_100,
  './jobs': 46_300,
  './jobs/sql': 70_450,
  './jobs/redis': 57_450,
  './replicas': 15_750,
  './shards': 26_900,
  './stream': 47_800,
  './stream/embedded': 145_950,
  './stream/node': 183_900,
  './stream/sql': 58_100,
  './stream/kafka': 39_550,
  './stream/redis': 54_150,
  './stream/nats': 56_000,
  './sql': 13_450,
  './transaction': 77_350,
  './transaction/commit': 31_900,
  './transaction/rabbitmq': 9_150,
  './supervisor': 32_150,
  './inspect': 46_100,
  './inspect/node': 49_450,
  './testing': 126_950,
  './transport/memory': 4_450,
  './transport/tcp': 21_000,
  './transport/websocket': 18_600,
  './transport/websocket/node': 23_600,
  './transport/udp': 11_300,
  './transport/gossip': 14_900,
  './transport/worker': 11_100,
  './transport/custom': 14_400,
  './storage/memory': 3_750,
  './storage/file': 20_600,
  './storage/encrypted': 6_100,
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
