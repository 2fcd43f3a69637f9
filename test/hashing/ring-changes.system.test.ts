import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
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
  Ring,
} from 'quorate/hashing';
import type { PointList } from '../../src/hashing/points.ts';
import { budget } from '../support/budget.ts';
import { names } from './moved-keys.ts';

let hashCalls = 0;
const hash = (key: Key, seed?: number): number => {
  hashCalls++;
  return hashKey32(key, seed);
};
const md5 = (bytes: Uint8Array): Uint8Array => {
  hashCalls++;
  return createHash('md5').update(bytes).digest();
};
/** Has few distinct outputs, so that the virtual nodes of different nodes collide. */
const collidingHash = (key: Key): number => (hashKey32(key) % 200) * 2 ** 24;

const countingRings: { name: string; make: (nodes: Nodes) => ConsistentHash; each: number }[] = [
  { name: 'HashRing', make: (nodes) => new HashRing(nodes, { hash }), each: 160 },
  { name: 'KetamaRing', make: (nodes) => new KetamaRing(nodes, { md5 }), each: 40 },
  { name: 'MultiProbe', make: (nodes) => new MultiProbe(nodes, { hash }), each: 1 },
];

describe.each(countingRings)('$name', ({ make, each }) => {
  /** Counts the hash calls for a change and the next lookup, excluding the call for the key itself. */
  const costOf = (ring: ConsistentHash, change: () => void): number => {
    ring.get('key');
    hashCalls = 0;
    change();
    ring.get('key');
    return hashCalls - 1;
  };

  it('hashes only the virtual nodes of an added node', () => {
    const ring = make(names(20));
    expect(costOf(ring, () => ring.add('new'))).toBe(each);
  });

  it('hashes nothing when a node is removed', () => {
    const ring = make(names(20));
    expect(costOf(ring, () => ring.remove('node-0007'))).toBe(0);
  });

  it('hashes nothing when a node is re-added with the same weight', () => {
    const ring = make(names(20));
    expect(costOf(ring, () => names(20).forEach((node) => ring.add(node)))).toBe(0);
  });
});

it.each<[string, (nodes: Nodes) => Ring]>([
  ['HashRing', (nodes) => new HashRing(nodes)],
  ['HashRing with colliding virtual nodes', (nodes) => new HashRing(nodes, { hash: collidingHash })],
  ['KetamaRing', (nodes) => new KetamaRing(nodes, { md5 })],
  ['NginxRing', (nodes) => new NginxRing(nodes)],
])('an incrementally updated %s equals a freshly built ring', async (_, make) => {
  // In nginx, `a` and `a:` have identical virtual nodes, as do `b` and `b:`.
  const node = fc.constantFrom('a', 'a:', 'b', 'b:', 'c', 'd', 'e', 'f');
  const change = fc.tuple(node, fc.constantFrom(0, 1, 1, 2, 5));
  await fc.assert(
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

it('a Ring subclass receives all nodes and weights in `addPoints` after each change', () => {
  const calls: [readonly string[], readonly number[]][] = [];
  class CustomRing extends Ring {
    protected override addPoints(nodes: readonly string[], weights: readonly number[], points: PointList): void {
      calls.push([nodes, weights]);
      nodes.forEach((_node, number) => points.add(1000 * number, number));
    }
  }
  const ring = new CustomRing(['b', ['a', 3]], () => 500);
  expect(ring.get('key')).toBe('b');
  ring.add('c');
  expect(ring.getN('key', 3)).toEqual(['b', 'c', 'a']);
  expect(calls).toEqual([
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
