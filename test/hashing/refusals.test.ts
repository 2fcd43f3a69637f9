import { describe, expect, it } from 'vitest';
import { HashRing, JumpHash, Maglev, type ConsistentHash } from 'quorate/hashing';
import { ketamaRing } from 'quorate/hashing/node';

const shards = (count: number): string[] => Array.from({ length: count }, (_, shard) => `shard-${shard}`);
const placementOf = (hash: ConsistentHash) => Array.from({ length: 300 }, (_, key) => hash.get(`user:${key}`));

describe('JumpHash', () => {
  it.each([[shards(11)], [['db-99', 'db-100']], [['10.0.0.1:80', '10.0.0.10:80']]])(
    'refuses names whose text order is not their numeric order (%#)',
    (names) => {
      expect(() => new JumpHash(names)).toThrow('zero-padded numbers');
      for (const order of [names, names.toReversed()]) {
        const hash = new JumpHash();
        expect(() => order.forEach((name) => hash.add(name))).toThrow('zero-padded numbers');
      }
    },
  );

  it('accepts an unpadded list that continues with names that sort last', () => {
    const hash = new JumpHash(shards(10));
    hash.add('shard-x0010');
    expect(hash.nodes).toHaveLength(11);
  });

  it('refuses a new node before an initial one, and stays unchanged', () => {
    const hash = new JumpHash(['a', 'c']);
    expect(() => hash.add('b')).toThrow('node is "b"; it must be a name that sorts after c');
    expect(placementOf(hash)).toEqual(placementOf(new JumpHash(['a', 'c'])));
  });

  it('takes new nodes in any order until they have keys', () => {
    const hash = new JumpHash(['a']);
    for (const node of ['d', 'b']) hash.add(node);
    hash.get('key');
    expect(() => hash.add('c')).toThrow('a name that sorts after d');
  });

  it('takes a node in the place of the last one after that is removed', () => {
    const hash = new JumpHash(['a', 'c']);
    hash.remove('c');
    hash.add('b');
    expect(hash.nodes).toEqual(['a', 'b']);
  });
});

describe('a weight that an algorithm cannot follow', () => {
  it.each([0.001, 0.004, 0.009])('is refused by HashRing if rounding changes it by over a quarter: %d', (weight) => {
    expect(() => new HashRing({ a: 1, b: weight })).toThrow(`weight of b is ${weight}; it must be near a multiple`);
  });

  it('is refused by HashRing if all initial weights give only a few virtual nodes', () => {
    expect(() => new HashRing({ a: 0.02, b: 0.02 })).toThrow('the largest weight is 0.02');
    expect(new HashRing({ a: 0.02, b: 0.02 }, { pointsPerNode: 8000 }).points).toBe(320);
    expect(new HashRing({ canary: 0.01, main: 0.99 }).points).toBe(160);
  });

  describe.each([
    ['KetamaRing', ketamaRing],
    ['Maglev', (nodes: Record<string, number>) => new Maglev(nodes, { tableSize: 101 })],
  ])('in %s', (_, make) => {
    it('is refused in the initial nodes', () => {
      expect(() => make({ light: 1, heavy: 1000 })).toThrow('weight of light is 1; it must be 0, or');
    });

    it('is refused when a heavy node would take its share, and nothing changes', () => {
      const hash = make({ light: 1, idle: 0 });
      expect(() => hash.add('heavy', 1000)).toThrow('weight of light is 1');
      expect(hash.nodes).toEqual(['idle', 'light']);
    });
  });
});

describe('`add` of JumpHash', () => {
  it('takes back a node that was removed from the middle, and restores the placement', () => {
    const hash = new JumpHash(['a', 'b', 'c']);
    hash.remove('b');
    hash.add('b');
    expect(placementOf(hash)).toEqual(placementOf(new JumpHash(['a', 'b', 'c'])));
  });

  it('refuses a new node before the remaining ones after the last node is removed', () => {
    const hash = new JumpHash(['a', 'c', 'e']);
    hash.remove('e');
    expect(() => hash.add('b')).toThrow('a name that sorts after c');
  });

  it.each([
    ['previous', ['a', 'db-10'], 'db-9'],
    ['next', ['db-9', 'z'], 'db-10'],
  ])('refuses a number that is out of order with the %s node, among other names', (_, names, node) => {
    const hash = new JumpHash();
    for (const name of names) hash.add(name);
    expect(() => hash.add(node)).toThrow('zero-padded numbers');
  });
});

it.each([
  ['all weights are 0', { a: 0, b: 0 }],
  ['a small weight belongs to the only node', { a: 0.02 }],
])('HashRing accepts initial nodes if %s', (_, nodes) => {
  expect(new HashRing(nodes).nodes).toEqual(Object.keys(nodes));
});

it('KetamaRing accepts a weight that gives a node a single digest', () => {
  expect(ketamaRing({ light: 1, heavy: 59 }).getN('key', 2)).toContain('light');
});
