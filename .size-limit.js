import { entries, optionalPackages } from './scripts/entries.js';

/**
 * What a user's bundle may grow by: each entry with everything it needs, minified and compressed with brotli, in bytes.
 * Each is about a sixth above the size. A fix may raise it.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  '.': 350_000,
  './core': 10_100,
  './id': 3_600,
  './id/node': 3_400,
  './clock': 5_400,
  './clock/broadcast': 8_500,
  './codec': 6_300,
  './host': 20_100,
  './host/sessions': 27_000,
  './quorum': 9_000,
  './quorum/analysis': 10_700,
  './config': 11_000,
  './config/node': 9_000,
  './hashing': 12_000,
  './hashing/sharding': 11_300,
  './hashing/node': 6_700,
  './balancer': 20_000,
  './balancer/layers': 24_000,
  './balancer/node': 2_100,
  './health': 8_100,
  './health/node': 8_200,
  './resilience': 27_000,
  './http': 22_100,
  './http/node': 34_600,
  './cache': 7_600,
  './cache/fleet': 21_200,
  './merge/replica': 31_700,
  './merge/ranges': 7_400,
  './detector': 7_200,
  './detector/heartbeats': 13_500,
  './metrics': 12_000,
  './membership': 27_100,
  './membership/node': 36_900,
  './raft': 50_000,
  './raft/core': 15_900,
  './rpc': 32_500,
  './rpc/http': 19_500,
  './paxos': 59_200,
  './paxos/core': 24_100,
  './state': 88_000,
  './state/node': 119_000,
  './state/testing': 96_000,
  './merge': 14_300,
  './session-token': 5_400,
  './coordination': 30_500,
  './coordination/embedded': 99_000,
  './coordination/node': 130_000,
  './coordination/etcd': 18_500,
  './coordination/etcd-gateway': 14_500,
  './coordination/consul': 18_600,
  './coordination/zookeeper': 17_500,
  './coordination/redis': 19_800,
  './coordination/nats': 20_700,
  './coordination/postgres': 19_500,
  './sql': 13_000,
  './transaction': 72_300,
  './transaction/commit': 34_200,
  './supervisor': 31_500,
  './inspect': 35_500,
  './inspect/node': 39_000,
  './testing': 79_400,
  './transport/memory': 4_700,
  './transport/tcp': 23_000,
  './transport/websocket': 20_300,
  './transport/websocket/node': 25_700,
  './transport/udp': 12_100,
  './transport/gossip': 16_100,
  './transport/worker': 11_800,
  './transport/custom': 13_000,
  './storage/memory': 3_900,
  './storage/file': 21_700,
  './storage/encrypted': 6_400,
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
