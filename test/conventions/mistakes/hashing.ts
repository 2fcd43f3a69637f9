import { inspect } from 'node:util';
import { ConsistentHashing } from 'quorate/balancer';
import * as hashing from 'quorate/hashing';
import type { KeyHash, KeyLike, NodesLike } from 'quorate/hashing';
import { ketamaRing } from 'quorate/hashing/node';
import { checkEpoch, newerMap, planMoves, rebalance, ShardMap } from 'quorate/hashing/sharding';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

const { BoundedLoads, hashKey128, hashKey32, HashRing, jump, KetamaRing, Maglev, spreadOverZones } = hashing;
const nodes = ['a', 'b', 'c'];
const ring = new HashRing(nodes);
const map = ShardMap.byHash(12);

type PlacementFactory = (
  nodes: NodesLike,
  options?: { hash: KeyHash },
) => Pick<hashing.HashRing, keyof hashing.ConsistentHash>;

function keyMistakes(locate: (key: KeyLike) => unknown): Mistake[] {
  const misplaced = (keys: KeyLike[]) => keys.filter((key) => inspect(locate(key)) !== inspect(locate(String(key))));
  return [
    ['numbers as keys', () => misplaced([0, -0, 7, 42, -1, 1.5, 2 ** 40]), { gives: [] }],
    ['bigints as keys', () => misplaced([0n, 42n, 2n ** 70n + 1n]), { gives: [] }],
    ...[undefined, null, NaN, Promise.resolve('k')].map((key): Mistake => [
      `${inspect(key, { depth: -1 })} as a key`,
      () => locate(untyped(key)),
      { refused: 'key is' },
    ]),
  ];
}

function functionMistakes(use: (given: never) => unknown, refused: string): Mistake[] {
  return [
    ['a function that returns undefined', () => use(untyped(() => {})), { refused }],
    ['a function that returns a bigint', () => use(untyped(() => 5n)), { refused }],
    ['an async function', () => use(untyped(async () => 1)), { refused }],
  ];
}

function placementMistakes(make: PlacementFactory): Mistake[] {
  return [
    ...keyMistakes((key) => [make(nodes).get(key), make(nodes).getN(key, 3)]),
    ['an object of weights', () => make({ c: 1, a: 1, b: 1 }).nodes, { gives: nodes }],
    ['a string as a weight', () => make({ a: untyped('1') }), { refused: 'weight of a' }],
    ['NaN as a weight', () => make(nodes).add('d', NaN), { refused: 'weight of d' }],
    ['options as nodes', () => make(untyped({ nodes })), { refused: 'weight of nodes' }],
    ['a promise of nodes', () => make(untyped(Promise.resolve(nodes))), { refused: 'nodes is' }],
    ['a string as nodes', () => make('abc'), { refused: 'nodes is' }],
    ['no name', () => make(nodes).add(untyped(undefined)), { refused: 'node is' }],
    ['no count', () => make(nodes).getN('k', untyped(undefined)), { refused: 'count is' }],
    ['no nodes', () => make({}).getN('k', 3), { gives: [] }],
    [
      'inspect() shows the nodes',
      () => nodes.filter((node) => inspect(make(nodes)).includes(`'${node}'`)),
      { gives: nodes },
    ],
  ];
}

/** A custom hash receives numeric keys as strings, as its type says. */
function numericKeyCase(lookUp: (hash: KeyHash, key: KeyLike) => unknown): Mistake {
  const seenBy = (key: KeyLike): unknown => {
    let last: unknown;
    lookUp((given, seed) => hashKey32((last = given), seed), key);
    return last;
  };
  return ['numbers for a custom hash', () => [0, 42, 7n].map(seenBy), { gives: ['0', '42', '7'] }];
}

function customHashMistakes(make: PlacementFactory): Mistake[] {
  const ofText: KeyHash = (key, seed) => hashKey32(key.slice(), seed);
  return [
    ...placementMistakes(make),
    ...functionMistakes((hash) => make(nodes, { hash }).get('k'), 'hash is'),
    ['a number as a hash of text', () => make(nodes, { hash: ofText }).get(42), { gives: make(nodes).get('42') }],
    numericKeyCase((hash, key) => make(nodes, { hash }).get(key)),
    ['a hash that returns NaN', () => make(nodes, { hash: () => NaN }).get('k'), { refused: 'hash is NaN' }],
    ['a hash that returns a fraction', () => make(nodes, { hash: () => 0.3 }).get('k'), { refused: 'hash is 0.3' }],
  ];
}

function hashMistakes(hash: (key: KeyLike, seed?: number) => unknown): Mistake[] {
  return [
    ...keyMistakes(hash),
    ['a negative seed', () => hash('k', -1), { gives: hash('k', 2 ** 32 - 1) }],
    ...['x', '7', null, NaN, 0.5, 2 ** 32].map((seed): Mistake => [
      `the seed ${inspect(seed)}`,
      () => hash('k', untyped(seed)),
      { refused: 'seed is' },
    ]),
  ];
}

export default {
  hashKey32: hashMistakes(hashKey32),
  hashKey128: hashMistakes(hashKey128),
  HashRing: customHashMistakes((...given) => new HashRing(...given)),
  Maglev: customHashMistakes((given, options) => new Maglev(given, { ...options, tableSize: 101 })),
  RendezvousHash: customHashMistakes((...given) => new hashing.RendezvousHash(...given)),
  JumpHash: customHashMistakes((...given) => new hashing.JumpHash(...given)),
  MementoHash: customHashMistakes((...given) => new hashing.MementoHash(...given)),
  AnchorHash: customHashMistakes((given, options) => new hashing.AnchorHash(given, { ...options, capacity: 9 })),
  MultiProbe: customHashMistakes((...given) => new hashing.MultiProbe(...given)),
  KetamaRing: placementMistakes(ketamaRing),
  NginxRing: placementMistakes((given) => new hashing.NginxRing(given)),
  weights: [
    ['an object', () => new HashRing({ a: 1, b: 2, c: 4 }).points, { gives: 7 * 160 }],
    ['a Map', () => new HashRing(new Map(Object.entries({ a: 1, b: 2, c: 4 }))).points, { gives: 7 * 160 }],
  ],
  md5: functionMistakes((md5) => new KetamaRing(nodes, { md5 }), 'md5'),
  permutation: [
    ['an async function', () => new Maglev(nodes, { permutation: untyped(async () => 1) }), { refused: 'permutation' }],
  ],
  ConsistentHashing: [
    numericKeyCase((hash, key) =>
      new ConsistentHashing<void>(nodes, { key: () => key, hash: (all) => new HashRing(all, { hash }) }).pick(),
    ),
  ],
  BoundedLoads: [
    numericKeyCase((hash, key) =>
      new BoundedLoads(nodes, { placement: (all) => new HashRing(all, { hash }) }).peek(key),
    ),
    ...keyMistakes((key) => new BoundedLoads({ a: 1, b: 2, c: 3 }).acquire(key)!.node),
    ...functionMistakes((placement) => new BoundedLoads(nodes, { placement }), 'placement'),
    ['no nodes', () => new BoundedLoads().acquire('k'), { gives: undefined }],
  ],
  spreadOverZones: [
    numericKeyCase((hash, key) => spreadOverZones(new HashRing(nodes, { hash }), key, 3, String)),
    ...keyMistakes((key) => spreadOverZones(ring, key, 3, String)),
    ...functionMistakes((zoneOf) => spreadOverZones(ring, 'k', 3, zoneOf), 'zoneOf'),
  ],
  jump: [
    ['a string as a key', () => jump(untyped('7'), 3), { refused: 'key is' }],
    ['no buckets', () => jump(7, 0), { refused: 'buckets is' }],
  ],
  ShardMap: [
    ...keyMistakes((key) => map.locate(key).id),
    ...functionMistakes((nodesOf) => map.assignEach(nodesOf), 'nodes'),
    ['a number in a map by range', () => ShardMap.byRange(['5']).locate(10), { refused: 'pad numbers' }],
    ['a string as a count', () => ShardMap.byHash(untyped('3')), { refused: 'count is' }],
    ['a string as an id', () => map.assign(untyped('3'), nodes), { refused: 'id is' }],
  ],
  rebalance: [
    ...functionMistakes((zoneOf) => rebalance(map, nodes, { zoneOf }), 'zoneOf'),
    [
      'an object of weights',
      () => rebalance(map, { a: 1, b: 2, c: 3 }).filter(({ to }) => to === 'c').length,
      { gives: 6 },
    ],
    ['no nodes', () => rebalance(map, []), { refused: 'number of nodes' }],
  ],
  checkEpoch: [['no epoch', () => checkEpoch(undefined, 3), { refused: 'epoch' }]],
  newerMap: [['a promise', () => newerMap(map, untyped(Promise.resolve(map))), { refused: 'theirs is' }]],
  planMoves: [['no map', () => planMoves(map, untyped(undefined)), { refused: 'to is' }]],
} satisfies Mistakes;
