import { describe, expect, it } from 'vitest';
import {
  BoundedLoads,
  hashKey32,
  HashRing,
  type Key,
  NginxRing,
  RendezvousHash,
  type WeightedNode,
} from 'quorate/hashing';
import { isThorough } from '../support/budget.ts';
import { names } from './moved-keys.ts';

const weighted = (weight: number, count = 3): WeightedNode[] => names(count).map((node) => [node, weight]);
const keys = Array.from({ length: 5000 }, (_, i) => `key-${i}`);

describe('a HashRing with heavy weights', () => {
  it.each([65_535, 1e9, Number.MAX_SAFE_INTEGER])('refuses weights of %d, and names the remedy', (weight) => {
    expect(() => new HashRing(weighted(weight))).toThrow('divide them by the mean of those above 0');
  });

  it('refuses the node that would exceed 2^23 virtual nodes, until another one leaves', () => {
    const ring = new HashRing(weighted(2 ** 15, 2), { pointsPerNode: 128 });
    expect(() => ring.add('one more')).toThrow('weight of one more is 1; it must be lower');
    expect(ring.nodes).toEqual(names(2));
    ring.remove(names(2)[0]!);
    ring.add('one more');
  });

  it.runIf(isThorough)('accepts weights of 1 or less, however many nodes there are', () => {
    const ring = new HashRing([...names(130), ['light', 0.5]], { pointsPerNode: 65_536, hash: cheapHash() });
    expect(ring.points).toBe(130.5 * 65_536);
  });

  it('builds the same ring with batch hashing as by hashing each virtual node separately', () => {
    const hashedApart = (key: Key): number => hashKey32(key);
    const [ring, plain] = [new HashRing(weighted(20)), new HashRing(weighted(20), { hash: hashedApart })];
    expect(keys.map((key) => ring.getN(key, 3))).toEqual(keys.map((key) => plain.getN(key, 3)));
  });
});

/** A fast stand-in hash for tests in which only the number of virtual nodes matters. */
function cheapHash(): () => number {
  let next = 0;
  return () => (next += 2 ** 8 + 1) % 2 ** 32;
}

it('HashRing rejects too many virtual nodes, and states the maximum `pointsPerNode`', () => {
  const ring = new HashRing(names(1024), { pointsPerNode: 65_536 });
  expect(() => ring.add('one more')).toThrow('pointsPerNode is 65536; it must be at most 65472 for 1025 nodes');
  expect(ring.nodes).toHaveLength(1024);
});

describe('an NginxRing with heavy weights', () => {
  it('rejects a weight that would exceed 2^24 virtual nodes, and states the maximum', () => {
    const ring = new NginxRing([['a', 65_535]]);
    expect(() => ring.add('b', 65_535)).toThrow(
      'weight of b is 65535; it must be at most 39322, given the other weights; divide all weights by the same number',
    );
    ring.add('b', 39_322);
    ring.remove('a');
    ring.add('a', 65_535);
    expect(() => ring.add('c', 1)).toThrow('weight of c is 1; it must be at most 0');
  });
});

it('BoundedLoads spreads load evenly with very large equal weights', () => {
  const bounded = new BoundedLoads(weighted(1e9), { epsilon: 0, placement: (nodes) => new RendezvousHash(nodes) });
  for (let i = 0; i < 30; i++) bounded.acquire('hot');
  expect([...bounded.loads.values()]).toEqual([10, 10, 10]);
});
