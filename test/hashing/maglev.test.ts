import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import xxhash from 'xxhash-wasm';
import { hashKey32, Maglev, type MaglevPermutation } from 'quorate/hashing';
import { isPrime } from '../../src/hashing/maglev.ts';
import { mix32 } from '../../src/hashing/mix.ts';
import { budget } from '../support/budget.ts';
import { consistentHashSuite } from './consistent-hash-suite.ts';
import { movedKeys, names } from './moved-keys.ts';

consistentHashSuite('Maglev', {
  make: (nodes) => new Maglev(nodes),
  withHash: (nodes, hash) => new Maglev(nodes, { hash }),
  historyFree: true,
  minimal: false,
  weights: true,
  peakOfTen: 1.03,
});

/** Hashes a numeric string to its value, so that a key selects a slot directly. Node names are hashed normally. */
const slotHash = (key: string | Uint8Array): number => (/^\d+$/.test(key as string) ? Number(key) : hashKey32(key));
const tableOf = (maglev: Maglev): string[] => Array.from({ length: maglev.tableSize }, (_, i) => maglev.get(`${i}`)!);

/** Listing 1 of the paper, with all permutations precomputed and weights applied as in Envoy. */
function naive(nodes: readonly (readonly [string, number])[], m: number): string[] {
  const sorted = [...nodes].sort(([a], [b]) => (a < b ? -1 : 1));
  const permutation = sorted.map(([name]) => {
    const offset = slotHash(name) % m;
    const skip = (mix32(slotHash(name) ^ 0xbb67ae85) % (m - 1)) + 1;
    return Array.from({ length: m }, (_, j) => (offset + j * skip) % m);
  });
  const next = sorted.map(() => 0);
  const entry: string[] = [];
  const targets = sorted.map(() => 0);
  const max = Math.max(...sorted.map(([, weight]) => weight));
  for (let turn = 1, n = 0; ; turn++) {
    for (let i = 0; i < sorted.length; i++) {
      if (turn * sorted[i]![1] < targets[i]!) continue;
      targets[i]! += max;
      while (entry[permutation[i]![next[i]!]!] !== undefined) next[i]!++;
      entry[permutation[i]![next[i]!]!] = sorted[i]![0];
      if (++n === m) return entry;
    }
  }
}

describe('Maglev', async () => {
  const { h64 } = await xxhash();
  /** Envoy's rule. */
  const permutation = (node: string, size: number): MaglevPermutation => ({
    offset: Number(h64(node, 0n) % BigInt(size)),
    skip: Number(h64(node, 1n) % BigInt(size - 1)) + 1,
  });

  it.each([
    ['names', ['90', '91', '92', '93', '94', '95'], 7, [2, 5, 0, 3, 4, 1, 0]],
    ['addresses', [0, 1, 2, 3, 4, 5].map((i) => `127.0.0.1:9${i}`), 7, [2, 4, 0, 1, 5, 0, 3]],
    [
      'weights',
      [
        ['127.0.0.1:90', 1],
        ['127.0.0.1:91', 2],
      ] as const,
      17,
      [1, 0, 0, 1, 0, 1, 1, 0, 1, 1, 1, 1, 1, 0, 1, 0, 1],
    ],
  ])('builds the tables that Envoy publishes, with %s', (_, nodes, tableSize, expected) => {
    const maglev = new Maglev(nodes, { tableSize, permutation, hash: slotHash });
    expect(tableOf(maglev)).toEqual(expected.map((node) => maglev.nodes[node]));
  });

  it('builds the same table as the algorithm in the paper, with Envoy-style weights', async () => {
    const size = fc.constantFrom(13, 31, 101, 251);
    const weight = fc.oneof(
      fc.constant(1),
      fc.integer({ min: 1, max: 9 }),
      fc.double({ min: 0.1, max: 10, noNaN: true }),
    );
    const nodes = fc.uniqueArray(fc.tuple(fc.stringMatching(/^[a-z]{1,8}$/), weight), {
      selector: ([name]) => name,
      minLength: 1,
      maxLength: 12,
    });
    await fc.assert(
      fc.property(nodes, size, (list, tableSize) => {
        const total = list.reduce((sum, [, weight]) => sum + weight, 0);
        fc.pre(list.every(([, weight]) => weight / total > 0.51 / tableSize));
        expect(tableOf(new Maglev(list, { tableSize, hash: slotHash }))).toEqual(naive(list, tableSize));
      }),
      { numRuns: budget(40, 300) },
    );
  });

  it('`getN` returns the distinct nodes of consecutive slots', () => {
    const maglev = new Maglev([...names(5), ['heavy', 50]], { tableSize: 101, hash: slotHash });
    const table = tableOf(maglev);
    for (let slot = 0; slot < 101; slot++) {
      const around = [...table.slice(slot), ...table.slice(0, slot)];
      expect(maglev.getN(`${slot}`, 6)).toEqual([...new Set(around)]);
    }
  });

  // The reference implementation moves 0.21 % with 10 nodes and 0.59 % with 100, measured over all keys.
  it.each<[number, number, number]>([
    [10, 65_537, 0.004],
    [100, 65_537, 0.009],
    ...budget<[number, number, number][]>([], [[100, 655_373, 0.003]]),
  ])('moves few keys between remaining nodes when one of %i nodes is removed (%i slots)', (count, tableSize, limit) => {
    const all = new Maglev(names(count), { tableSize });
    const { needed, extra } = movedKeys(all, new Maglev(names(count).slice(1), { tableSize }));
    expect(needed).toBeGreaterThan(0.8 / count);
    expect(needed).toBeLessThan(1.2 / count);
    expect(extra).toBeLessThan(limit);
    expect(extra).toBeGreaterThan(0);
  });

  it('balances the table to within one slot per node', () => {
    const maglev = new Maglev(names(1000), { hash: slotHash });
    const counts = new Map<string, number>();
    for (const node of tableOf(maglev)) counts.set(node, (counts.get(node) ?? 0) + 1);
    expect(new Set(counts.values())).toEqual(new Set([65, 66]));
  });

  it('gives a slot to every node whose share is over half a slot', () => {
    const light: [string, number][] = names(6).map((name) => [name, 0.13]);
    const table = tableOf(new Maglev([...light, ['heavy', 1]], { tableSize: 7, hash: slotHash }));
    expect(new Set(table).size).toBe(7);
  });

  it('rejects a `tableSize` that is too small or not prime, and suggests a valid size', () => {
    expect(() => new Maglev([], { tableSize: 65_536 })).toThrow(
      'tableSize is 65536; it must be a prime; the next one is 65537',
    );
    expect(() => new Maglev([], { tableSize: 1 })).toThrow(
      'tableSize is 1; it must be a whole number from 2 to 16777216',
    );
    const full = new Maglev(names(7), { tableSize: 7 });
    expect(() => full.add('eighth')).toThrow('tableSize is 7; it must be a prime of at least 8, the number of nodes');
    expect(full.nodes).toHaveLength(7);
    full.add('idle', 0);
    full.remove('node-0003');
    full.add('eighth');
    expect(full.getN('key', 10)).toHaveLength(7);
    expect(() => full.add('idle', 1)).toThrow('tableSize is 7');
  });

  it('rejects a permutation with an out-of-range offset or skip', () => {
    const of = (offset: number, skip: number): Maglev =>
      new Maglev(['a'], { tableSize: 7, permutation: () => ({ offset, skip }) });
    expect(() => of(7, 1)).toThrow('offset of a is 7; it must be a whole number from 0 to 6');
    expect(() => of(0, 0)).toThrow('skip of a is 0; it must be a whole number from 1 to 6');
    expect(of(6, 6).get('key')).toBe('a');
  });

  it('isPrime identifies primes', () => {
    const sieve = Array.from({ length: 1000 }, (_, n) => n).filter((n) => n > 1 && !/^(11+)\1+$/.test('1'.repeat(n)));
    expect(Array.from({ length: 1000 }, (_, n) => n).filter(isPrime)).toEqual(sieve);
    expect([65_537, 655_373, 16_777_213, 65_539 * 3].map(isPrime)).toEqual([true, true, true, false]);
  });
});

it('a full Maglev table accepts exactly one new node after a node is removed', () => {
  const hash = new Maglev(['a', 'b', 'c'], { tableSize: 3 });
  hash.add('a', 2);
  hash.remove('b');
  hash.remove('b');
  hash.add('d');
  expect(() => hash.add('e')).toThrow('tableSize is 3');
});
