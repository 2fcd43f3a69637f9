import { expect, it } from 'vitest';
import { crc32 } from '../../../src/base/core/crc32.ts';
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
import { ShardMap } from 'quorate/hashing/sharding';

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
