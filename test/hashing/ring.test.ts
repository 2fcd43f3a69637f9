import { describe, expect, it } from 'vitest';
import { HashRing, hashKey32 } from 'quorate/hashing';
import { consistentHashSuite } from './consistent-hash-suite.ts';

consistentHashSuite('HashRing', {
  make: (nodes) => new HashRing(nodes),
  withHash: (nodes, hash) => new HashRing(nodes, { hash }),
  historyFree: true,
  minimal: true,
  weights: true,
  peakOfTen: 1.2,
});

/** The reference implementation: finds the first virtual node at or after the key by linear search. */
function naive(nodes: readonly string[], key: string): string {
  const points = nodes.flatMap((node) =>
    Array.from({ length: 160 }, (_, i) => ({ node, hash: hashKey32(`${node}#${i}`) })),
  );
  const hash = hashKey32(key);
  const distance = (point: { readonly hash: number }): number => (point.hash - hash + 2 ** 32) % 2 ** 32;
  return points.reduce((best, point) => (distance(point) < distance(best) ? point : best)).node;
}

describe('a ring', () => {
  it('assigns a key to the next virtual node on the ring', () => {
    const nodes = ['a', 'b', 'c'];
    const ring = new HashRing(nodes);
    for (let i = 0; i < 500; i++) expect(ring.get(`key-${i}`)).toBe(naive(nodes, `key-${i}`));
  });

  it.each([
    [2 ** 32 - 1, ['a', 'a', 'b', 'b']],
    [2 ** 32 - 2, ['a', 'a', 'b', 'a']],
  ])('wraps around to the start when the last virtual node is at position %i', (last, expected) => {
    const places: Record<string, number> = { 'a#0': 100, 'b#0': last, low: 50, middle: 101, at: 100 };
    const ring = new HashRing(['a', 'b'], { pointsPerNode: 1, hash: (key) => places[key as string] ?? 2 ** 32 - 1 });
    const keys = ['low', 'at', 'middle', 'high'];
    expect(keys.map((key) => ring.get(key))).toEqual(expected);
    expect(keys.map((key) => ring.getN(key, 2))).toEqual(
      expected.map((node) => (node === 'a' ? ['a', 'b'] : ['b', 'a'])),
    );
  });

  it('gives a colliding position to the first node by name, until that node is removed', () => {
    const ring = new HashRing(['b', 'a'], { pointsPerNode: 1, hash: () => 7 });
    expect([ring.get('key'), ring.getN('key', 2)]).toEqual(['a', ['a', 'b']]);
    ring.remove('a');
    expect(ring.get('key')).toBe('b');
  });

  it('treats negative hashes of virtual nodes and keys as unsigned', () => {
    const places: Record<string, number> = { 'a#0': 100, 'b#0': -100, high: -200, last: -1 };
    const ring = new HashRing(['a', 'b'], { pointsPerNode: 1, hash: (key) => places[key as string]! });
    expect(['high', 'last'].map((key) => ring.get(key))).toEqual(['b', 'a']);
  });

  it('has no virtual nodes when it is empty or all weights are zero', () => {
    const ring = new HashRing([['a', 0]]);
    expect([ring.points, ring.get('key'), ring.getN('key', 1)]).toEqual([0, undefined, []]);
    ring.add('a');
    expect(ring.points).toBe(160);
    ring.remove('a');
    expect(ring.points).toBe(0);
  });

  it('creates virtual nodes in proportion to each weight, independently of other nodes', () => {
    const ring = new HashRing([
      ['a', 2],
      ['b', 0.5],
    ]);
    expect(ring.points).toBe(400);
    ring.add('c', 100);
    expect(ring.points).toBe(16_400);
  });

  it('rejects a `pointsPerNode` of 0', () => {
    expect(() => new HashRing([], { pointsPerNode: 0 })).toThrow('pointsPerNode is 0');
  });
});
