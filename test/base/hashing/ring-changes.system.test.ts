import { createHash } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ConsistentHash,
  HashRing,
  hashKey32,
  type Key,
  KetamaRing,
  MultiProbe,
  NginxRing,
  type Nodes,
  type PointList,
  Ring,
} from 'quorate/hashing';
import { budget } from '../../support/budget.js';
import { names } from './moved.js';

let hashed = 0;
const hash = (key: Key, seed?: number): number => {
  hashed++;
  return hashKey32(key, seed);
};
const md5 = (bytes: Uint8Array): Uint8Array => {
  hashed++;
  return createHash('md5').update(bytes).digest();
};
/** Few different hashes, so that points of several nodes are equal. */
const collidingHash = (key: Key): number => (hashKey32(key) % 200) * 2 ** 24;

const counted: { name: string; make: (nodes: Nodes) => ConsistentHash; each: number }[] = [
  { name: 'HashRing', make: (nodes) => new HashRing(nodes, { hash }), each: 160 },
  { name: 'KetamaRing', make: (nodes) => new KetamaRing(nodes, { md5 }), each: 40 },
  { name: 'MultiProbe', make: (nodes) => new MultiProbe(nodes, { hash }), each: 1 },
];

describe.each(counted)('$name', ({ make, each }) => {
  /** How many hashes it takes to place a key after a change, without that of the key. */
  const costOf = (ring: ConsistentHash, change: () => void): number => {
    ring.get('key');
    hashed = 0;
    change();
    ring.get('key');
    return hashed - 1;
  };

  it('hashes only the points of a node that comes', () => {
    const ring = make(names(20));
    expect(costOf(ring, () => ring.add('new'))).toBe(each);
  });

  it('hashes nothing when a node goes', () => {
    const ring = make(names(20));
    expect(costOf(ring, () => ring.remove('node-0007'))).toBe(0);
  });

  it('hashes nothing when a node is added again as it is', () => {
    const ring = make(names(20));
    expect(costOf(ring, () => names(20).forEach((node) => ring.add(node)))).toBe(0);
  });
});

it.each<[string, (nodes: Nodes) => Ring]>([
  ['HashRing', (nodes) => new HashRing(nodes)],
  ['HashRing with equal points', (nodes) => new HashRing(nodes, { hash: collidingHash })],
  ['KetamaRing', (nodes) => new KetamaRing(nodes, { md5 })],
  ['NginxRing', (nodes) => new NginxRing(nodes)],
])('after any changes a %s is as a new one', (_, make) => {
  // Of each pair all points are equal in nginx.
  const node = fc.constantFrom('a', 'a:', 'b', 'b:', 'c', 'd', 'e', 'f');
  const change = fc.tuple(node, fc.constantFrom(0, 1, 1, 2, 5));
  fc.assert(
    fc.property(fc.array(fc.array(change, { maxLength: 4 }), { maxLength: 6 }), (rounds) => {
      const ring = make([]);
      const weights = new Map<string, number>();
      for (const changes of rounds) {
        for (const [name, weight] of changes) {
          if (weight === 0) ring.remove(name);
          else ring.add(name, weight);
          weights.set(name, weight);
        }
        const fresh = make(weights);
        expect(ring.points).toBe(fresh.points);
        for (let i = 0; i < 50; i++) expect(ring.getN(`key-${i}`, 8)).toEqual(fresh.getN(`key-${i}`, 8));
      }
    }),
    { numRuns: budget(4, 40) },
  );
});

it('gives a ring of your own all nodes at each change, with their weights', () => {
  const given: [readonly string[], readonly number[]][] = [];
  class Own extends Ring {
    protected override addPoints(nodes: readonly string[], weights: readonly number[], points: PointList): void {
      given.push([nodes, weights]);
      nodes.forEach((_node, number) => points.add(1000 * number, number));
    }
  }
  const ring = new Own(['b', ['a', 3]], () => 500);
  expect(ring.get('key')).toBe('b');
  ring.add('c');
  expect(ring.getN('key', 3)).toEqual(['b', 'c', 'a']);
  expect(given).toEqual([
    [
      ['a', 'b'],
      [3, 1],
    ],
    [
      ['a', 'b', 'c'],
      [3, 1, 1],
    ],
  ]);
});
