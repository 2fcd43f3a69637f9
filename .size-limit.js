import { entries, optionalPackages } from './scripts/entries.js';

/**
 * What a user's bundle may grow by: each entry with everything it needs, minified and compressed with brotli, in bytes.
 * A sixth above what it is, or room to grow for what is young; whoever needs more raises the number on purpose.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  '.': 270_000,
  './core': 5_600, // with a base for machines
  './id': 2_400,
  './id/node': 2_200,
  './clock': 4_200,
  './clock/broadcast': 6_700,
  './codec': 5_000,
  './host': 13_200, // what the nodes of Raft and of Paxos share
  './host/sessions': 15_500,
  './quorum': 6_700, // with the clock of the platform
  './quorum/analysis': 8_100, // without yalps
  './config': 6_700,
  './config/node': 6_500,
  './hashing': 9_900,
  './hashing/sharding': 7_300,
  './hashing/node': 3_200, // a ring, not only MD5
  './balancer': 13_800,
  './balancer/layers': 16_000,
  './balancer/node': 2_000,
  './health': 6_000,
  './health/node': 9_000,
  './resilience': 12_000,
  './http': 14_300, // balancers, layers and checks take most of it
  './http/node': 24_000,
  './cache': 5_000,
  './cache/fleet': 13_300,
  './merge/replica': 28_700,
  './merge/ranges': 4_900,
  './detector': 5_300, // most of it is the procedures of Chen's; a detector alone is below
  './detector/heartbeats': 10_300,
  './metrics': 8_000,
  './membership': 28_500,
  './membership/node': 37_000,
  './raft': 41_500,
  './raft/core': 13_800,
  './rpc': 24_500,
  './rpc/http': 12_000,
  './paxos': 49_500, // four protocols, three nodes
  './paxos/core': 20_900, // whoever imports one machine gets that one: see below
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
  './inspect': 28_000, // the page takes a third of it
  './inspect/node': 30_000,
  './testing': 58_000, // the rules for replays of Raft bring its codec along; whoever imports less gets less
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

/** Each alone, with its checks and errors, which take 470 bytes of it. */
const detectors = {
  FixedTimeout: 1060,
  MissedChecks: 1060,
  ChenNfdS: 1140,
  ChenNfdE: 1420,
  ExponentialPhi: 1420,
  TwoWindow: 1_500,
  Bertier: 1570,
  LogisticPhi: 1630,
  NormalPhi: 1720,
};

/** Each alone, with its checks and errors. */
const strategies = {
  RoundRobin: 1600, // checks of names, weights, lists and options, with their errors, take 700 of each
  Random: 1600,
  WeightedRandom: 1650,
  SmoothWeightedRoundRobin: 1600,
  StaticRoundRobin: 1950, // tables that are built in milliseconds, and limits
  EarliestDeadlineFirst: 2000, // a tournament, exact sums, and a beginning anywhere
  PowerOfTwoChoices: 1650, // draws by weight, too
  NginxLeastConnections: 1600,
  LeastConnections: 1800, // a tournament
  LeastOutstanding: 1900, // a tree of minima
  PeakEwma: 2200,
  LatencyQuantile: 2300,
  NginxIpHash: 2400, // addresses take 800 of it
  ConsistentHashing: 5000, // a ring takes 3000 of it
};

export default [
  ...entries.map(({ subpath, name, output }) => ({ name, path: output, limit: `${budgets[subpath] ?? 0} B` })),
  // An error class must not drag a primitive along.
  { name: 'quorate/core { QuorateError }', path: 'dist/core/index.js', import: '{ QuorateError }', limit: '250 B' },
  {
    name: 'quorate/quorum { majority, tally }',
    path: 'dist/quorum/index.js',
    import: '{ majority, tally }',
    limit: '1300 B',
  },
  {
    name: 'quorate/paxos/core { createPaxos }',
    path: 'dist/paxos/core.js',
    import: '{ createPaxos }',
    limit: '4950 B',
  },
  {
    name: 'quorate/paxos/core { createMultiPaxos }',
    path: 'dist/paxos/core.js',
    import: '{ createMultiPaxos }',
    limit: '10700 B',
  },
  { name: 'quorate/hashing { HashRing }', path: 'dist/hashing/index.js', import: '{ HashRing }', limit: '3380 B' },
  ...Object.entries(detectors).map(([name, bytes]) => ({
    name: `quorate/detector { ${name} }`,
    path: 'dist/detector/index.js',
    import: `{ ${name} }`,
    limit: `${bytes} B`,
  })),
  ...Object.entries(strategies).map(([name, bytes]) => ({
    name: `quorate/balancer { ${name} }`,
    path: 'dist/balancer/index.js',
    import: `{ ${name} }`,
    limit: `${bytes} B`,
  })),
].map((check) => ({
  ...check,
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
