import { expect, it } from 'vitest';
import { crc32 } from '../../src/core/crc32.ts';
import {
  AnchorHash,
  HashRing,
  JumpHash,
  Maglev,
  MementoHash,
  MultiProbe,
  RendezvousHash,
  type ConsistentHash,
} from 'quorate/hashing';
import { rebalance, ShardMap } from 'quorate/hashing/sharding';

// Processes of different versions share caches and shards. If these checksums change, an upgrade will move keys.
const nodes = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
const weighted = nodes.map((node, i) => [node, 0.37 + i / 3] as const);
const keys = Array.from({ length: 200 }, (_, i) => `user:${i}`);
const checksumOf = (placements: unknown): number => crc32(Buffer.from(JSON.stringify(placements)));

it.each<[string, () => ConsistentHash, number]>([
  ['HashRing', () => new HashRing(weighted), 3_969_958_974],
  ['JumpHash', () => new JumpHash(nodes), 1_049_876_043],
  ['Maglev', () => new Maglev(weighted), 2_782_301_182],
  ['MultiProbe', () => new MultiProbe(nodes), 2_512_222_450],
  ['RendezvousHash', () => new RendezvousHash(nodes), 3_399_357_810],
  ['RendezvousHash with weights', () => new RendezvousHash(weighted), 3_651_313_184],
  ['AnchorHash', () => new AnchorHash(nodes, { capacity: 11 }), 512_331_152],
  ['MementoHash', () => new MementoHash(nodes), 990_440_032],
])('%s places keys and replicas as version 0.2.0 does', (_, make, sum) => {
  const hash = make();
  hash.remove('e');
  hash.remove('b');
  expect(checksumOf(keys.map((key) => [hash.get(key), hash.getN(key, 3)]))).toBe(sum);
});

it('a shard map places keys as version 0.2.0 does', () => {
  const map = ShardMap.byHash(13);
  expect(checksumOf(keys.map((key) => map.locate(key).id))).toBe(1_360_134_833);
});

// Each checksum is the placement by version 1.1.0 of nodes that are refused. The changelog gives these steps.
const meanMb = (16_384 + 32_768 + 24_000) / 3;
it.each<[string, () => ConsistentHash, number]>([
  [
    'MementoHash, for a JumpHash of unpadded names',
    () => new MementoHash(Array.from({ length: 12 }, (_, i) => `shard-${i}`)),
    724_504_631,
  ],
  [
    'dividing by the mean, for a ring of large weights',
    () => new HashRing({ a: 16_384 / meanMb, b: 32_768 / meanMb, c: 24_000 / meanMb }),
    117_121_675,
  ],
  [
    'rounding to 1/160, for ring weights of 0.004, 0.009 and 0.001',
    () => new HashRing({ a: 1, b: 1 / 160, c: 1 / 160, d: 0 }),
    145_152_333,
  ],
  [
    'a lower `pointsPerNode`, for ring weights of 0.02, 0.05 and 0.03',
    () => new HashRing({ a: 3 / 8, b: 1, c: 5 / 8 }, { pointsPerNode: 8 }),
    1_217_402_774,
  ],
  [
    'the weight of 3/4 of a slot, for a Maglev weight of 1',
    () => new Maglev({ a: 1000, b: 500, c: 11 }, { tableSize: 101 }),
    2_187_381_269,
  ],
])('%s, keeps the placement of version 1.1.0', (_, make, sum) => {
  const hash = make();
  expect(checksumOf(keys.map((key) => [hash.get(key), hash.getN(key, 3)]))).toBe(sum);
});

it('`rebalance` places a new map as version 1.1.0 does, without replicas and with balanced zones', () => {
  const empty = ShardMap.byHash(40);
  const plans = [
    rebalance(empty, ['a', 'b', 'c', 'd', 'e']),
    rebalance(empty, ['a1', 'a2', 'b1', 'b2', 'c1'], { replicas: 2, zoneOf: (node) => node[0]! }),
  ];
  expect(plans.map((plan) => checksumOf(empty.move(plan).shards))).toEqual([2_560_521_324, 140_986_215]);
});
