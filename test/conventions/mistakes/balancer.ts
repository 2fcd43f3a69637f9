import * as all from 'quorate/balancer';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

type Strategy = new (nodes: all.NodesLike, options?: object) => all.Balancer;

const nodes = ['a', 'b', 'c'];
const key = (): string => 'k';
const randomized = [
  'RoundRobin',
  'Random',
  'WeightedRandom',
  'StaticRoundRobin',
  'EarliestDeadlineFirst',
  'PowerOfTwoChoices',
  'LeastOutstanding',
  'PeakEwma',
  'LatencyQuantile',
] as const;
const plain = [...randomized, 'SmoothWeightedRoundRobin', 'LeastConnections', 'NginxLeastConnections'] as const;

function nodeMistakes(make: (nodes: all.NodesLike) => all.Balancer): Mistake[] {
  return [
    ['weights as an object', () => make({ a: 1, b: 2, c: 3 }).stateOf!('b')!.weight, { gives: 2 }],
    ['a string as a weight', () => make({ a: untyped('2') }), { refused: 'weight of a' }],
    ['a weight of NaN', () => make(nodes).add('a', NaN), { refused: 'weight of a' }],
    ['options as servers', () => make(untyped({ nodes })), { refused: 'weight of nodes' }],
    ['a promise of servers', () => make(untyped(Promise.resolve(nodes))), { refused: 'nodes' }],
    ['a source of servers', () => make(untyped({ [Symbol.asyncIterator]: key })), { refused: 'nodes' }],
    ['null as servers', () => make(untyped(null)), { refused: 'nodes' }],
    ['no servers', () => make({}).pick(), { refused: 'no servers' }],
  ];
}

function withReplacedNodes(list: all.NodesLike): all.Balancer {
  const balancer = new all.WeightedRandom(['old']);
  all.replaceNodes(balancer, list);
  return balancer;
}

function latencyMistakes(Strategy: Strategy): Mistake[] {
  const countsAsFailure = (result: unknown): boolean => {
    const balancer = new Strategy(['a', 'b'], { now: () => 0, random: () => 0 });
    balancer.pickNode('a')!.done(untyped(result));
    balancer.pickNode('b')!.done();
    return balancer.pick().node === 'b';
  };
  return [
    ['done(error)', () => countsAsFailure(new Error('refused')), { gives: true }],
    ['done(null)', () => countsAsFailure(null), { gives: false }],
    ['done() with an AbortError', () => countsAsFailure(AbortSignal.abort().reason), { gives: false }],
    ['now() returns undefined', () => new Strategy(nodes, { now: () => {} }).pick(), { refused: 'now()' }],
    ['an async now', () => new Strategy(nodes, { now: async () => 1 }).pick(), { refused: 'now()' }],
  ];
}

function pickByKeys(...keys: unknown[]): string[] {
  const balancer = new all.ConsistentHashing(nodes, { key: untyped });
  return keys.map((one) => balancer.pick(one).node);
}

const pickByAddress = (address: unknown): string => new all.NginxIpHash(nodes, { address: untyped }).pick(address).node;

function reportedWeight(utilization: unknown, at: unknown, updateAt: unknown): number {
  const weights = new all.ReportedWeights(new all.WeightedRandom(nodes), { blackoutMs: 0 });
  weights.report('a', { requestsPerSecond: 10, errorsPerSecond: 5, utilization: untyped(utilization) }, untyped(at));
  weights.report('b', { requestsPerSecond: 30, utilization: 1 }, untyped(at));
  weights.update(untyped(updateAt));
  return weights.stateOf('a')!.weight;
}

function agents(): all.AgentWeights {
  const weights = new all.AgentWeights(new all.WeightedRandom());
  all.replaceNodes(weights, nodes);
  return weights;
}

export default {
  ...Object.fromEntries(plain.map((name) => [name, nodeMistakes((list) => new all[name](list))])),
  ConsistentHashing: [
    ...nodeMistakes((list) => new all.ConsistentHashing<void>(list, { key })),
    ['numbers as keys', () => pickByKeys(0, 0, 42, 7n), { gives: pickByKeys('0', '0', '42', '7') }],
    ['null as a key', () => pickByKeys(null, null, null), { gives: nodes }],
    ['NaN as a key', () => pickByKeys(NaN), { refused: 'key' }],
    ['an async key', () => pickByKeys(Promise.resolve('k')), { refused: 'key' }],
    [
      'an async hash',
      () => new all.ConsistentHashing(nodes, { key, hash: untyped(async () => {}) }),
      { refused: 'hash' },
    ],
  ],
  NginxIpHash: [
    ...nodeMistakes((list) => new all.NginxIpHash<void>(list, { address: key })),
    ['null as an address', () => pickByAddress(null), { gives: pickByAddress(undefined) }],
    ['an async address', () => pickByAddress(Promise.resolve('10.0.0.1')), { refused: 'address' }],
  ],
  replaceNodes: [...nodeMistakes(withReplacedNodes)],
  'an async random': randomized.map((name): Mistake => [
    name,
    () => new all[name](nodes, { random: untyped(async () => 0) }).pick(),
    { refused: 'random()' },
  ]),
  'requests of PeakEwma': latencyMistakes(all.PeakEwma),
  'requests of LatencyQuantile': latencyMistakes(all.LatencyQuantile),
  ReportedWeights: [
    ['a report without a time', () => reportedWeight(1, undefined, 0), { refused: 'now' }],
    ['an update without a time', () => reportedWeight(1, 0, undefined), { refused: 'now' }],
  ],
  AgentWeights: [
    ['a promise of a report', () => agents().report('a', untyped(Promise.resolve('up'))), { refused: 'report' }],
  ],
  followEndpoints: [['a name as a source', () => all.followEndpoints(agents(), untyped('a')), { refused: 'source' }]],
  deterministicAperture: [
    [
      'a string as a number',
      () => all.deterministicAperture(nodes, { client: untyped('0'), clients: 3 }),
      { refused: 'client' },
    ],
    ['no servers', () => all.deterministicAperture([], { client: 0, clients: 3 }), { gives: [] }],
  ],
  'request keys': [
    [
      'an async trusted',
      () => all.clientAddress({ remoteAddress: '10.0.0.1' }, { trusted: untyped(async () => false) }),
      { refused: 'trusted' },
    ],
    ['no proxies', () => all.trustedProxies([])('10.0.0.1'), { gives: false }],
    ['no address', () => all.clientNetwork(untyped(undefined)), { gives: undefined }],
    ['no header', () => all.headerKey(untyped(undefined)), { refused: 'header' }],
    ['no cookie', () => all.cookieKey(untyped(undefined)), { refused: 'cookie' }],
    ['a string as a depth', () => all.uriKey({ depth: untyped('2') }), { refused: 'depth' }],
    ['a string as a packet', () => all.rdpCookie(untyped('Cookie')), { refused: 'RDP' }],
  ],
} satisfies Mistakes;
