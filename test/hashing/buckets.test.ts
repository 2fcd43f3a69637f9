import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isQuorateError } from 'quorate/core';
import { AnchorHash, hashKey32, JumpHash, MementoHash } from 'quorate/hashing';
import { checkBucketState } from '../../src/hashing/bucket-hash.ts';
import { jumpOfHash } from '../../src/hashing/jump.ts';
import { derive32, mix32 } from '../../src/hashing/mix.ts';
import { budget } from '../support/budget.ts';
import { consistentHashSuite } from './consistent-hash-suite.ts';
import { movedKeys, names } from './moved-keys.ts';

consistentHashSuite('AnchorHash', {
  make: (nodes) => new AnchorHash(nodes, { capacity: 100 }),
  withHash: (nodes, hash) => new AnchorHash(nodes, { capacity: 100, hash }),
  historyFree: false,
  minimal: true,
  weights: false,
  peakOfTen: 1.03,
});

consistentHashSuite('AnchorHash that is nearly full', {
  make: (nodes) => new AnchorHash(nodes, { capacity: 21 }),
  historyFree: false,
  minimal: true,
  weights: false,
  peakOfTen: 1.03,
});

consistentHashSuite('MementoHash', {
  make: (nodes) => new MementoHash(nodes),
  withHash: (nodes, hash) => new MementoHash(nodes, { hash }),
  historyFree: false,
  minimal: true,
  weights: false,
  peakOfTen: 1.03,
});

/**
 * The reference model that both algorithms optimize. On removal, the last bucket in use takes the position of the
 * removed bucket, which stores a full copy of the resulting list. Its keys are rehashed into that list.
 */
class ReferenceModel {
  readonly #algorithm: 'anchor' | 'memento';
  #inUse: number[];
  #total: number;
  readonly #removed: { bucket: number; at: number; after: readonly number[] }[] = [];
  readonly #nodes = new Map<number, string>();

  constructor(algorithm: 'anchor' | 'memento', nodes: readonly string[], capacity = nodes.length) {
    this.#algorithm = algorithm;
    this.#total = algorithm === 'anchor' ? capacity : nodes.length;
    this.#inUse = Array.from({ length: this.#total }, (_, bucket) => bucket);
    for (let bucket = this.#total - 1; bucket >= nodes.length; bucket--) this.#removeBucket(bucket);
    nodes.forEach((node, bucket) => this.#nodes.set(bucket, node));
  }

  add(node: string): void {
    const last = this.#removed.pop();
    if (last === undefined) this.#inUse.push(this.#total++);
    else {
      this.#inUse = [...last.after];
      if (last.at < this.#inUse.length) this.#inUse.push(this.#inUse[last.at]!);
      this.#inUse[last.at] = last.bucket;
    }
    this.#nodes.set(last?.bucket ?? this.#total - 1, node);
  }

  remove(node: string): void {
    const [bucket] = [...this.#nodes].find(([, name]) => name === node)!;
    this.#nodes.delete(bucket);
    if (this.#algorithm === 'memento' && this.#removed.length === 0 && bucket === this.#total - 1) {
      this.#total--;
      this.#inUse.pop();
    } else this.#removeBucket(bucket);
  }

  #removeBucket(bucket: number): void {
    const at = this.#inUse.indexOf(bucket);
    const last = this.#inUse.pop()!;
    if (last !== bucket) this.#inUse[at] = last;
    this.#removed.push({ bucket, at, after: [...this.#inUse] });
  }

  get(key: string): string | undefined {
    if (this.#nodes.size === 0) return undefined;
    const hash = hashKey32(key);
    const anchor = this.#algorithm === 'anchor';
    const other = mix32(hash ^ (anchor ? 0x3c6ef372 : 0x510e527f));
    let bucket = anchor ? hash % this.#total : jumpOfHash(hash, this.#total);
    for (;;) {
      const removal = this.#removed.find((one) => one.bucket === bucket);
      if (removal === undefined) return this.#nodes.get(bucket);
      bucket = removal.after[derive32(other, bucket) % removal.after.length]!;
    }
  }
}

const algorithms = [
  {
    name: 'anchor' as const,
    make: (nodes: readonly string[]) => new AnchorHash(nodes, { capacity: 24 }),
    from: (state: unknown) => AnchorHash.from(state),
  },
  {
    name: 'memento' as const,
    make: (nodes: readonly string[]) => new MementoHash(nodes),
    from: (state: unknown) => MementoHash.from(state),
  },
];
const someKeys = Array.from({ length: 200 }, (_, i) => `key-${i}`);
/** Each number toggles a node: adds it if absent, removes it if present. */
const history = fc.array(fc.nat({ max: 23 }), { maxLength: 60 });
const all = names(24);

describe.each(algorithms)('$name hashing', ({ name, make, from }) => {
  it('matches the reference model after any sequence of additions and removals', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 24 }), history, (count, changes) => {
        const hash = make(all.slice(0, count));
        const naive = new ReferenceModel(name, all.slice(0, count), 24);
        for (const change of changes) {
          const node = all[change]!;
          if (hash.remove(node)) naive.remove(node);
          else [hash, naive].forEach((one) => one.add(node));
          const keys = someKeys.slice(0, 40);
          expect(keys.map((key) => hash.get(key))).toEqual(keys.map((key) => naive.get(key)));
        }
      }),
      { numRuns: budget(12, 150) },
    );
  });

  it('moves keys only to added nodes or from removed nodes, and stays balanced', async () => {
    await fc.assert(
      fc.property(history, (changes) => {
        const hash = make(all.slice(0, 12));
        let before = someKeys.map((key) => hash.get(key));
        for (const change of changes) {
          const node = all[change]!;
          const removed = hash.remove(node);
          if (!removed) hash.add(node);
          const after = someKeys.map((key) => hash.get(key));
          after.forEach((place, i) => place !== before[i] && expect(removed ? before[i] : place).toBe(node));
          before = after;
        }
      }),
      { numRuns: budget(6, 100) },
    );
    const hash = make(all);
    for (let i = 0; i < 24; i += 2) hash.remove(all[i]!);
    const counts = new Map<string, number>();
    for (let i = 0; i < 60_000; i++) counts.set(hash.get(`key-${i}`)!, (counts.get(hash.get(`key-${i}`)!) ?? 0) + 1);
    expect(Math.max(...counts.values()) / 5000).toBeLessThan(1.05);
    expect(Math.min(...counts.values()) / 5000).toBeGreaterThan(0.95);
  });

  it('returns to its earlier state when nodes are re-added in reverse order of removal', () => {
    const hash = make(all.slice(0, 20));
    const before = JSON.stringify(hash);
    for (const node of all.slice(3, 20)) hash.remove(node);
    for (const node of all.slice(3, 20).reverse()) hash.add(node);
    expect(JSON.stringify(hash)).toBe(before);
    expect(movedKeys(hash, make(all.slice(0, 20)))).toEqual({ needed: 0, extra: 0 });
  });

  it('assigns the most recently removed bucket to the next node added', () => {
    const hash = make(all.slice(0, 10));
    const before = someKeys.map((key) => hash.get(key));
    hash.remove(all[4]!);
    hash.add('other');
    const renamed = before.map((node) => (node === all[4] ? 'other' : node));
    expect(someKeys.map((key) => hash.get(key))).toEqual(renamed);
  });

  it('behaves identically after being restored from JSON, including after further changes', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 24 }), history, history, (count, first, second) => {
        const hash = make(all.slice(0, count));
        const apply = (one: typeof hash, changes: readonly number[]): void => {
          for (const change of changes) if (!one.remove(all[change]!)) one.add(all[change]!);
        };
        apply(hash, first);
        const copy = from(JSON.parse(JSON.stringify(hash)));
        expect(copy.toJSON()).toEqual(hash.toJSON());
        apply(hash, second);
        apply(copy, second);
        expect(copy.toJSON()).toEqual(hash.toJSON());
        const places = (one: typeof hash): unknown => someKeys.map((key) => one.getN(key, 3));
        expect(places(copy)).toEqual(places(hash));
      }),
      { numRuns: budget(6, 100) },
    );
  });

  it('rejects a malformed saved state', () => {
    const hash = make(all.slice(0, 5));
    hash.remove(all[2]!);
    const state = hash.toJSON();
    const other = name === 'anchor' ? 'memento' : 'anchor';
    const wrong: [unknown, string][] = [
      [null, 'it is not an object'],
      [{ ...state, algorithm: other }, 'it belongs to another algorithm'],
      [{ ...state, nodes: 'abc' }, 'nodes is not a list of names'],
      [{ ...state, nodes: [...state.nodes.slice(1), ''] }, 'nodes is not a list of names'],
      [{ ...state, removed: undefined }, 'removed is not a list of buckets'],
      [{ ...state, buckets: 2 ** 40 }, 'buckets is not the number of nodes and removed buckets'],
      [{ ...state, nodes: state.nodes.slice(1) }, 'buckets is not the number'],
      [{ ...state, removed: state.removed.map(() => state.buckets) }, 'a removed bucket does not exist'],
      [{ ...state, removed: state.removed.map(() => 0.5) }, 'a removed bucket does not exist'],
      [{ ...state, buckets: state.buckets + 1, removed: [...state.removed, 2] }, 'a bucket is removed twice'],
      [{ ...state, nodes: state.nodes.map(() => 'a') }, 'a node is listed twice'],
      // Sparse arrays of any length can arrive through a structured clone.
      [{ ...state, buckets: state.removed.length + 1, nodes: new Array(1) }, 'nodes is not a list of names'],
      [{ ...state, buckets: state.nodes.length + 1, removed: new Array(1) }, 'a removed bucket does not exist'],
      [
        { ...state, buckets: 2 ** 32 - 1, nodes: [], removed: new Array(2 ** 32 - 1) },
        'a removed bucket does not exist',
      ],
    ];
    for (const [given, message] of wrong) {
      expect(() => from(given)).toThrow(message);
      expect(() => from(given)).toThrow(expect.toSatisfy((error) => isQuorateError(error, 'malformed')));
    }
  });

  it('ignores duplicate nodes, and rejects weights', () => {
    const hash = make(['b', 'a', 'b']);
    hash.add('a');
    expect(hash.nodes).toEqual(['a', 'b']);
    expect(() => hash.add('c', 2)).toThrow('weight of c is 2; it must be 1');
    expect(hash.nodes).toEqual(['a', 'b']);
  });
});

describe('AnchorHash', () => {
  it('rejects more nodes than its capacity, and suggests a fix', () => {
    const full = new AnchorHash(names(4), { capacity: 4 });
    const message =
      'capacity is 4; it must be at least 5, the number of nodes; create a larger AnchorHash, or use MementoHash';
    expect(() => full.add('fifth')).toThrow(message);
    expect(() => new AnchorHash(names(5), { capacity: 4 })).toThrow(message);
    expect(full.nodes).toHaveLength(4);
    full.add('node-0000');
    full.remove('node-0001');
    full.add('fifth');
    expect(full.get('key')).toBeDefined();
    expect(() => new AnchorHash([], { capacity: 0 })).toThrow('capacity is 0');
    const none = { algorithm: 'anchor', buckets: 0, nodes: [], removed: [] };
    expect(() => AnchorHash.from(none)).toThrow('state of anchor hashing: it has no buckets');
  });
});

describe('MementoHash', () => {
  it('matches JumpHash as long as nodes are removed only from the end', () => {
    const memento = new MementoHash(names(30));
    expect(movedKeys(memento, new JumpHash(names(30)))).toEqual({ needed: 0, extra: 0 });
    memento.remove('node-0029');
    memento.remove('node-0028');
    expect(movedKeys(memento, new JumpHash(names(28)))).toEqual({ needed: 0, extra: 0 });
    expect(memento.toJSON()).toMatchObject({ buckets: 28, removed: [] });
  });

  it('rejects an impossible state whose `removed` list starts with the last bucket', () => {
    const state = { algorithm: 'memento', buckets: 3, nodes: ['a', 'b'], removed: [2] };
    expect(() => MementoHash.from(state)).toThrow(
      'state of memento hashing: removed must not begin with the last bucket',
    );
    expect(MementoHash.from({ ...state, nodes: ['a'], removed: [1, 2] }).nodes).toEqual(['a']);
    expect(MementoHash.from({ ...state, buckets: 0, nodes: [], removed: [] }).toJSON()).toEqual(
      new MementoHash().toJSON(),
    );
  });

  it('does not grow its state when nodes are repeatedly replaced', () => {
    const memento = new MementoHash(names(10));
    for (let i = 0; i < 1000; i++) {
      memento.remove(memento.nodes[i % 10]!);
      memento.add(`new-${i}`);
    }
    expect(memento.toJSON()).toMatchObject({ buckets: 10, removed: [] });
  });
});

it.each(algorithms)('$name hashing is unaffected by nodes that were removed and re-added', ({ make }) => {
  for (const count of [5, 6, 9]) {
    const nodes = all.slice(0, count);
    const changed = make(nodes);
    const fresh = make(nodes);
    for (const node of nodes.slice(-2)) {
      changed.remove(node);
      changed.add(node);
    }
    for (const node of nodes.slice(0, 2)) {
      changed.remove(node);
      fresh.remove(node);
    }
    expect(someKeys.map((key) => changed.get(key))).toEqual(someKeys.map((key) => fresh.get(key)));
  }
});

it('`checkBucketState` rejects a saved state that lists a negative bucket as removed', () => {
  const state = { algorithm: 'anchor', buckets: 3, nodes: ['a', 'b'], removed: [-1] };
  expect(() => checkBucketState(state, 'anchor')).toThrow('a removed bucket does not exist');
});

it.each([
  ['MementoHash', (nodes: string[]) => new MementoHash(nodes)],
  ['AnchorHash', (nodes: string[]) => new AnchorHash(nodes, { capacity: 8 })],
])('a saved state of %s is unaffected by later node removals', (_, make) => {
  const hash = make(['a', 'b', 'c', 'd']);
  hash.remove('b');
  const state = hash.toJSON();
  const copy = structuredClone(state);
  hash.remove('a');
  expect(state).toEqual(copy);
});

it.each([
  [AnchorHash, new AnchorHash(['a'], { capacity: 2 })],
  [MementoHash, new MementoHash(['a'])],
])('`from` refuses a state with an unknown key (%#)', (Algorithm, hash) => {
  expect(() => Algorithm.from({ ...hash.toJSON(), weights: [2] })).toThrow('"weights" is not one of its keys');
});
