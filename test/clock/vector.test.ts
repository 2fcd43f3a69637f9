import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  compareVectors,
  decodeVector,
  encodeVector,
  incrementVector,
  isVersionVector,
  mergeVectors,
  pruneVector,
  type VersionVector,
} from 'quorate/clock';
import { InvalidOptionError, MalformedError } from 'quorate/core';

const vectors = fc.dictionary(fc.constantFrom<string>('a', 'b', 'c', '1'), fc.integer({ min: 1, max: 3 }), {
  noNullPrototype: true,
});
const opposite = { before: 'after', after: 'before', equal: 'equal', concurrent: 'concurrent' };

describe('compareVectors', () => {
  it.each<[VersionVector, string, VersionVector]>([
    [{ 1: 2, 2: 1 }, 'before', { 1: 2, 2: 1, 3: 1 }],
    [{ 1: 2, 2: 1 }, 'concurrent', { 1: 2, 3: 1 }],
    [{ 1: 1, 2: 2, 3: 1 }, 'concurrent', { 1: 1, 2: 4 }],
    [{}, 'equal', {}],
    [{ a: 0 }, 'equal', {}],
    [{}, 'before', { a: 1 }],
  ])('reports that %j is %s relative to %j', (a, order, b) => {
    expect(compareVectors(a, b)).toBe(order);
    expect(compareVectors(b, a)).toBe(opposite[order as keyof typeof opposite]);
  });
});

describe('mergeVectors', () => {
  it('takes the greater count of each node', () => {
    expect(mergeVectors({ 1: 1, 2: 2, 3: 1 }, { 1: 1, 2: 4 })).toEqual({ 1: 1, 2: 4, 3: 1 });
  });

  it('returns the least upper bound, and is commutative and associative', async () => {
    await fc.assert(
      fc.property(vectors, vectors, vectors, (a, b, c) => {
        const merged = mergeVectors(a, b);
        expect(merged).toEqual(mergeVectors(b, a));
        expect(mergeVectors(merged, c)).toEqual(mergeVectors(a, mergeVectors(b, c)));
        for (const part of [a, b]) expect(['before', 'equal']).toContain(compareVectors(part, merged));
        for (const node in merged) expect(merged[node]).toBe(Math.max(a[node] ?? 0, b[node] ?? 0));
      }),
    );
  });
});

describe('incrementVector', () => {
  it('adds an event without mutating the input vector', () => {
    const before = { a: 1 };
    expect(incrementVector(incrementVector(before, 'a'), 'b')).toEqual({ a: 2, b: 1 });
    expect(before).toEqual({ a: 1 });
  });

  it('rejects an invalid node id', () => {
    expect(() => incrementVector({}, '__proto__')).toThrow(InvalidOptionError);
  });
});

describe('pruneVector', () => {
  it('keeps only the listed nodes', () => {
    expect(pruneVector({ a: 3, b: 2, c: 1 }, ['c', 'a', 'd'])).toEqual({ a: 3, c: 1 });
  });
});

describe('version vector encoding', () => {
  it('round-trips a vector, and does not depend on the order of its nodes', async () => {
    await fc.assert(
      fc.property(vectors, (vector) => {
        expect(decodeVector(encodeVector(vector))).toEqual(vector);
        const reversed = Object.fromEntries(Object.entries(vector).reverse());
        expect(encodeVector({ ...reversed, z: 0 })).toEqual(encodeVector(vector));
      }),
    );
  });

  it('has a compact, stable format', () => {
    expect(Buffer.from(encodeVector({ b: 300, a: 1 })).toString('hex')).toBe('01020161010162ac02');
    expect(decodeVector(encodeVector({ a: Number.MAX_SAFE_INTEGER }))).toEqual({ a: Number.MAX_SAFE_INTEGER });
  });

  it.each([
    ['', 'nothing'],
    ['0200', 'a later version'],
    ['0101', 'cut off'],
    ['0102016101', 'cut off between two nodes'],
    ['0101ff61', 'an id that is longer than all'],
    ['010101610100', 'bytes too many'],
    ['0102016201016101', 'nodes out of order'],
    ['0102016101016101', 'a node twice'],
    ['0101016100', 'a count of 0'],
    ['0101012001', 'an id with a space'],
    ['010101' + '61' + 'ff'.repeat(7) + '7f', 'a count that no number holds'],
    ['01ffffffffffffff0f', 'more nodes than memory has room for'],
  ])('rejects the malformed bytes %s: %s', (hex) => {
    expect(() => decodeVector(Uint8Array.from(Buffer.from(hex, 'hex')))).toThrow(MalformedError);
  });
});

describe('isVersionVector', () => {
  it('accepts only valid version vectors', () => {
    expect([{}, { a: 0 }, { a: 1, b: 2 }].every(isVersionVector)).toBe(true);
    const others: unknown[] = [
      null,
      7,
      'a',
      [],
      [1],
      new Map(),
      { a: -1 },
      { a: 0.5 },
      { a: '1' },
      { 'a b': 1 },
      { constructor: 1 },
    ];
    expect(others.filter(isVersionVector)).toEqual([]);
  });
});

it.each([
  { 'a b': 1 },
  { größer: 1 },
  { '': 1 },
  { ['x'.repeat(129)]: 1 },
  { a: 1.5 },
  { a: 2 ** 53 },
  { a: Infinity },
])('encodeVector refuses %j, which could not be decoded', (vector) =>
  expect(() => encodeVector(vector as never)).toThrow(InvalidOptionError),
);

it('a vector with many long ids round-trips through its encoding', () => {
  const vector = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`${i}`.padEnd(60, 'x'), 2 ** 40 + i]));
  expect(decodeVector(encodeVector(vector))).toEqual(vector);
});
