import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hashKey32, type ConsistentHash, type Key, type KeyHash, type Nodes } from 'quorate/hashing';
import { budget } from '../support/budget.ts';

/** The guarantees of an algorithm, which {@link consistentHashSuite} verifies. */
export interface HashGuarantees {
  /** Creates an instance with these nodes. */
  make(nodes: Nodes): ConsistentHash;
  /** Creates an instance with a custom hash function, if the algorithm supports that. */
  readonly withHash?: (nodes: Nodes, hash: KeyHash) => ConsistentHash;
  /** Placement depends only on the nodes and their weights, not on the order in which they were added. */
  readonly historyFree: boolean;
  /** Keys move only to an added node or from a removed node. */
  readonly minimal: boolean;
  /** The algorithm supports weights other than 1. */
  readonly weights: boolean;
  /** The maximum peak-to-average load ratio with ten equal nodes. */
  readonly peakOfTen: number;
}

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `10.0.0.${i}:7000`);
const keys = Array.from({ length: budget(250, 2000) }, (_, i) => `user:${i}`);
const placementsOf = (hash: ConsistentHash): (string | undefined)[] => keys.map((key) => hash.get(key));

/** The tests that every consistent hash must pass. */
export function consistentHashSuite(name: string, guarantees: HashGuarantees): void {
  const { make } = guarantees;

  describe(name, () => {
    it('returns no node for a key when it is empty', () => {
      expect([make([]).get('key'), make([]).getN('key', 3), make([]).nodes]).toEqual([undefined, [], []]);
    });

    it('places every key on its only node', () => {
      expect(new Set(placementsOf(make(['a'])))).toEqual(new Set(['a']));
    });

    it('accepts any Unicode string or a byte array as a key', () => {
      const hash = make(names(10));
      for (const key of ['', 'ä', '日本', '😀', '\ud800', 'x'.repeat(5000)])
        expect(hash.nodes).toContain(hash.get(key));
      expect(hash.get(new TextEncoder().encode('日本'))).toBe(hash.get('日本'));
    });

    it('lists its nodes in ascending order', () => {
      expect(make(['b', 'a', 'c']).nodes).toEqual(['a', 'b', 'c']);
    });

    it('places keys identically regardless of node order', async () => {
      const expected = placementsOf(make(names(8)));
      await fc.assert(
        fc.property(fc.shuffledSubarray(names(8), { minLength: 8 }), (nodes) => {
          expect(placementsOf(make(nodes))).toEqual(expected);
          if (!guarantees.historyFree) return;
          const grown = make([]);
          for (const node of nodes) grown.add(node);
          expect(placementsOf(grown)).toEqual(expected);
        }),
        { numRuns: budget(3, 20) },
      );
    });

    it('restores the previous placement when an added node is removed', () => {
      const hash = make(names(10));
      const before = placementsOf(hash);
      hash.add('10.0.1.0:7000');
      expect(placementsOf(hash)).not.toEqual(before);
      expect(hash.remove('10.0.1.0:7000')).toBe(true);
      expect(placementsOf(hash)).toEqual(before);
    });

    it('returns false and changes nothing when an unknown node is removed', () => {
      const hash = make(names(3));
      expect(hash.remove('nobody')).toBe(false);
      expect(placementsOf(hash)).toEqual(placementsOf(make(names(3))));
    });

    it('`getN` returns distinct nodes, starting with the node that `get` returns', () => {
      const hash = make(names(6));
      for (const key of keys.slice(0, budget(40, 200))) {
        const preferred = hash.getN(key, 4);
        expect(preferred[0]).toBe(hash.get(key));
        expect(new Set(preferred).size).toBe(4);
        expect(hash.getN(key, 9)).toHaveLength(6);
        expect(hash.getN(key, 2)).toEqual(preferred.slice(0, 2));
      }
      expect(hash.getN('key', 0)).toEqual([]);
      expect(() => hash.getN('key', -1)).toThrow('count is -1');
    });

    it(`gives the busiest of ten nodes at most ${guarantees.peakOfTen} times the average load`, () => {
      const hash = make(names(10));
      const counts = new Map<string, number>();
      const keys = budget(40_000, 100_000);
      for (let i = 0; i < keys; i++) {
        const node = hash.get(`key-${i}`)!;
        counts.set(node, (counts.get(node) ?? 0) + 1);
      }
      expect(Math.max(...counts.values()) / (keys / 10)).toBeLessThanOrEqual(guarantees.peakOfTen + budget(0.02, 0));
    });

    it('rejects invalid node names and weights', () => {
      expect(() => make([''])).toThrow('node is ""; it must be a name');
      expect(() => make([['a', -1]])).toThrow('weight of a is -1');
      expect(() => make([['a', Number.NaN]])).toThrow('weight of a is NaN');
      expect(() => make([{ node: 'a' }] as unknown as Nodes)).toThrow('node is an object; it must be a name');
      expect(() => make([undefined] as unknown as Nodes)).toThrow('node is undefined; it must be a name');
    });

    it('rejects a single string instead of a list of nodes', () => {
      expect(() => make('10.0.0.1:80')).toThrow('nodes is "10.0.0.1:80"; it must be a list of names');
    });

    it('accepts a Map of nodes to weights', () => {
      expect(make(new Map([['b', 1]]).set('a', 1)).nodes).toEqual(['a', 'b']);
    });

    const { withHash } = guarantees;
    if (withHash !== undefined)
      it('treats negative node and key hashes as unsigned', () => {
        const [unsigned, signed] = [hashKey32, (key: Key, seed?: number) => hashKey32(key, seed) | 0].map((hash) =>
          withHash(names(8), hash),
        ) as [ConsistentHash, ConsistentHash];
        expect(placementsOf(signed)).toEqual(placementsOf(unsigned));
        for (const key of keys.slice(0, budget(40, 200))) expect(signed.getN(key, 8)).toEqual(unsigned.getN(key, 8));
        for (const hash of [unsigned, signed]) hash.remove(names(8)[2]!);
        expect(placementsOf(signed)).toEqual(placementsOf(unsigned));
      });

    if (guarantees.minimal) minimalSuite(guarantees);
    if (guarantees.weights) weightSuite(guarantees);
  });
}

function minimalSuite({ make }: HashGuarantees): void {
  it('moves keys only to an added node or from a removed node', async () => {
    const size = fc.integer({ min: 1, max: 20 });
    await fc.assert(
      fc.property(size, fc.nat(), (count, which) => {
        const hash = make(names(count));
        const before = placementsOf(hash);
        hash.add('10.0.1.0:7000');
        expect(placementsOf(hash).filter((node, i) => node !== before[i] && node !== '10.0.1.0:7000')).toEqual([]);
        hash.remove('10.0.1.0:7000');
        const gone = names(count)[which % count]!;
        hash.remove(gone);
        expect(placementsOf(hash).filter((node, i) => node !== before[i] && before[i] !== gone)).toEqual([]);
      }),
      { numRuns: budget(5, 30) },
    );
  });
}

function weightSuite({ make, peakOfTen }: HashGuarantees): void {
  it('gives a node of weight 3 about three times the keys, and a node of weight 0 none', () => {
    const hash = make([...names(10).slice(0, 9), ['heavy', 3], ['idle', 0]]);
    const count = budget(15_000, 60_000);
    const nodes = Array.from({ length: count }, (_, i) => hash.get(`key-${i}`));
    const heavy = nodes.filter((node) => node === 'heavy').length;
    expect(nodes.includes('idle')).toBe(false);
    expect(heavy / count / (3 / 12)).toBeGreaterThan(2 - peakOfTen);
    expect(heavy / count / (3 / 12)).toBeLessThan(peakOfTen);
  });

  it('changes the weight of a node that is added again', () => {
    const hash = make([
      ['a', 1],
      ['b', 1],
    ]);
    hash.add('a', 0);
    expect(new Set(placementsOf(hash))).toEqual(new Set(['b']));
    hash.add('a', 1);
    expect(placementsOf(hash)).toEqual(placementsOf(make(['a', 'b'])));
  });
}
