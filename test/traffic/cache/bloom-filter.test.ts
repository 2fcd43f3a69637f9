import { expect, it } from 'vitest';
import { BloomFilter } from 'quorate/cache';

const keys = (count: number, name: string): string[] => Array.from({ length: count }, (_, i) => `${name}:${i}`);

it('a Bloom filter uses 9,585,059 bits for a million keys at a 1 % false positive rate', () => {
  const filter = new BloomFilter({ expectedKeys: 1_000_000 });
  expect(filter.status()).toEqual({ bits: 9_585_059, bitsPerKey: 7, falsePositiveRate: 0 });
});

it('a Bloom filter has no false negatives, and reports its false positive rate at and above capacity', () => {
  const filter = new BloomFilter({ expectedKeys: 20_000 });
  const wrong = (): number => keys(50_000, 'other').filter((key) => filter.has(key)).length / 50_000;
  for (const [name, rate] of [
    ['user', 0.01],
    ['order', 0.157],
  ] as const) {
    const added = keys(20_000, name);
    for (const key of added) filter.add(key);
    expect(added.every((key) => filter.has(key))).toBe(true);
    expect(filter.status().falsePositiveRate).toBeCloseTo(rate, 2);
    expect(wrong()).toBeCloseTo(rate, 2);
  }
});

it.each([
  [{ expectedKeys: 0 }, 'expectedKeys is 0'],
  [{ expectedKeys: 1e9 }, 'expectedKeys is 1000000000; it must be at most 448089842 with this falsePositiveRate'],
  [{ expectedKeys: 10, falsePositiveRate: 1 }, 'falsePositiveRate is 1'],
])('a Bloom filter rejects the invalid options %o', (options, message) => {
  expect(() => new BloomFilter(options)).toThrow(message);
});
