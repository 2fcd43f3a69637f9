import { entries, optionalPackages } from './scripts/entries.js';

/**
 * What a user's bundle may grow by: each entry with everything it needs, minified and compressed with brotli, in bytes.
 * A sixth above what it is, or room to grow for what is young; whoever needs more raises the number on purpose.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  '.': 270_000,
  './core': 5_600,
  './id': 2_400,
  './id/node': 2_200,
  './clock': 4_200,
  './clock/broadcast': 6_700,
  './codec': 5_000,
  './host': 13_200,
  './host/sessions': 15_500,
  './quorum': 6_700,
  './quorum/analysis': 8_100,
  './config': 6_700,
  './config/node': 6_500,
  './hashing': 9_900,
  './hashing/sharding': 7_300,
  './hashing/node': 3_200,
  './balancer': 13_800,
  './balancer/layers': 16_000,
  './balancer/node': 2_000,
  './health': 6_000,
  './health/node': 9_000,
  './resilience': 12_000,
  './http': 14_300,
  './http/node': 24_000,
  './cache': 5_000,
  './cache/fleet': 13_300,
  './merge/replica': 28_700,
  './merge/ranges': 4_900,
  './detector': 5_300,
  './detector/heartbeats': 10_300,
  './metrics': 8_000,
  './membership': 28_500,
  './membership/node': 37_000,
  './raft': 41_500,
  './raft/core': 13_800,
  './rpc': 24_500,
  './rpc/http': 12_000,
  './paxos': 49_500,
  './paxos/core': 20_900,
  './state': 58_500,
  './state/node': 85_500,
  './merge': 17_000,
  './session-token': 4_500,
  './coordination': 17_800,
  './coordination/embedded': 67_500,
  './coordination/node': 95_300,
  './coordination/etcd': 9_200,
  './coordination/etcd-gateway': 5_000,
  './coordination/consul': 8_000,
  './coordination/zookeeper': 8_800,
  './coordination/redis': 8_800,
  './coordination/nats': 9_200,
  './coordination/postgres': 9_500,
  './transaction': 38_000,
  './transaction/commit': 30_700,
  './supervisor': 20_000,
  './inspect': 28_000,
  './inspect/node': 30_000,
  './testing': 58_000,
  './transport/memory': 3_000,
  './transport/tcp': 19_500,
  './transport/websocket': 17_000,
  './transport/websocket/node': 22_000,
  './transport/udp': 10_000,
  './transport/gossip': 13_500,
  './transport/worker': 9_000,
  './transport/custom': 8_000,
  './storage/memory': 2_500,
  './storage/file': 17_500,
  './storage/encrypted': 5_000,
};

export default entries.map(({ subpath, name, output }) => ({
  name,
  path: output,
  limit: `${budgets[subpath] ?? 0} B`,
  /**
   * Modules of Node come with Node, and optional packages with those who use them.
   *
   * @param {{ external?: readonly string[] }} config
   */
  modifyEsbuildConfig: (config) => ({
    ...config,
    format: 'esm',
    platform: 'node',
    external: [...(config.external ?? []), ...optionalPackages],
  }),
}));
