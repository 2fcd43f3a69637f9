import { entries, optionalPackages } from './scripts/entries.js';

/**
 * What a user's bundle may grow by: each entry with everything it needs, minified and compressed with brotli, in bytes.
 * Each is about 3 % above the size. A fix may raise it.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  '.': 503_450,
  './app/testing': 231_800,
  './app': 340_250,
  './core': 9_250,
  './id': 2_850,
  './id/node': 2_650,
  './clock': 4_350,
  './clock/broadcast': 8_350,
  './codec': 5_200,
  './host': 22_300,
  './host/sessions': 28_500,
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
  './health': 8_400,
  './health/node': 8_350,
  './resilience': 31_850,
  './http': 22_950,
  './http/node': 37_000,
  './cache': 7_550,
  './cache/fleet': 21_350,
  './kubernetes': 19_350,
  './merge/replica': 31_700,
  './merge/ranges': 7_200,
  './detector': 6_350,
  './detector/heartbeats': 12_900,
  './metrics': 21_550,
  './membership': 24_800,
  './membership/node': 35_050,
  './raft': 58_050,
  './raft/core': 15_400,
  './zab': 58_200,
  './primary-backup': 66_350,
  './rpc': 42_800,
  './rpc/grpc': 53_700,
  './rpc/http': 29_800,
  './paxos': 62_950,
  './paxos/core': 22_100,
  './state': 99_400,
  './state/node': 141_650,
  './state/testing': 106_750,
  './merge': 14_050,
  './session-token': 5_100,
  './coordination': 31_250,
  './coordination/embedded': 114_500,
  './coordination/node': 154_050,
  './coordination/etcd': 17_950,
  './coordination/etcd-gateway': 21_050,
  './coordination/etcd-server': 57_350,
  './coordination/consul': 18_300,
  './coordination/zookeeper': 17_400,
  './coordination/redis': 19_350,
  './coordination/nats': 20_450,
  './coordination/postgres': 23_150,
  './coordination/sql': 27_100,
  './jobs/embedded': 138_750,
  './jobs/node': 177_100,
  './jobs': 46_300,
  './jobs/sql': 70_450,
  './jobs/redis': 57_450,
  './replicas': 15_750,
  './shards': 28_350,
  './stream': 58_200,
  './stream/embedded': 160_200,
  './stream/node': 199_100,
  './stream/sql': 68_750,
  './stream/kafka': 49_600,
  './stream/redis': 63_350,
  './stream/nats': 65_250,
  './sql': 13_450,
  './transaction': 84_050,
  './transaction/commit': 34_000,
  './transaction/rabbitmq': 9_150,
  './supervisor': 32_150,
  './inspect': 58_650,
  './inspect/node': 62_100,
  './testing': 126_950,
  './transport/memory': 4_450,
  './transport/tcp': 21_650,
  './transport/websocket': 18_600,
  './transport/websocket/node': 23_600,
  './transport/udp': 11_850,
  './transport/gossip': 15_450,
  './transport/worker': 11_100,
  './transport/custom': 14_400,
  './storage/memory': 3_750,
  './storage/file': 21_950,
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
