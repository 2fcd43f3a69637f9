import { expect, it } from 'vitest';
import { ConsistentHashing } from 'quorate/balancer';
import * as hashing from 'quorate/hashing';
import { ShardMap } from 'quorate/hashing/sharding';

const nodes = ['a', 'b', 'c'];
const { HashRing, Maglev, RendezvousHash, JumpHash, AnchorHash, MementoHash, MultiProbe } = hashing;

it.each([HashRing, Maglev, RendezvousHash, JumpHash, AnchorHash, MementoHash, MultiProbe])(
  '%o throws if `hash` returns no integer, instead of placing all keys on one node',
  (Algorithm) => {
    for (const wrong of [undefined, 'x', '7', NaN, 0.5, 1.5, 2 ** 127, Promise.resolve(1)]) {
      const place = (): unknown => new Algorithm(nodes, { capacity: 9, hash: () => wrong as never }).get('key');
      expect(place).toThrow(/^the result of hash is .*; it must be a whole number from 0 to 2\^32 - 1/);
    }
  },
);

it.each([undefined, 'x', {}])('ConsistentHashing throws a helpful error when `hash` returns %j', (wrong) => {
  const make = (): unknown => new ConsistentHashing(nodes, { key: () => 'x', hash: () => wrong as never });
  expect(make).toThrow(/^the result of hash\(\) is .*; it must be a ConsistentHash .* new HashRing\(nodes\)/);
});

it.each([undefined, 1, null])('spreadOverZones throws a helpful error when `zoneOf` returns %j', (wrong) => {
  const spread = (): unknown => hashing.spreadOverZones(new HashRing(['a']), 'key', 2, () => wrong as never);
  expect(spread).toThrow(/^zoneOf\("a"\) is .*; it must be the name of a zone/);
});

it('assignEach throws a helpful error when its callback does not return an array', () => {
  expect(() => ShardMap.byHash(4).assignEach(() => 'a' as never)).toThrow(
    /^nodes of a shard is "a"; it must be an array/,
  );
});
