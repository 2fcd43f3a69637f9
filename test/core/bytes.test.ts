import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { isBytes, checkBytes, equalBytes } from '../../src/core/bytes.ts';
import { allocateBytes, copyBytes } from '../../src/entries/core.ts';

it('allocateBytes returns zeroed, non-overlapping arrays of any length', () => {
  const lengths = [0, 1, 64, 65, 100, 1024, 1025, 5000, 1024, 1000, 100_000];
  const pieces = Array.from({ length: 20 }, () => lengths)
    .flat()
    .map(allocateBytes);
  pieces.forEach((piece, i) => {
    expect(piece).toHaveLength(lengths[i % lengths.length]!);
    expect(piece.every((byte) => byte === 0)).toBe(true);
    piece.fill(i + 1);
  });
  pieces.forEach((piece, i) => expect(piece.every((byte) => byte === ((i + 1) & 0xff))).toBe(true));
});

it('allocateBytes pools small arrays, and gives a large array its own buffer', () => {
  const sizes = Array.from({ length: 200 }, () => allocateBytes(100).buffer);
  expect(new Set(sizes).size).toBeLessThan(8);
  expect(allocateBytes(2000).buffer.byteLength).toBe(2000);
});

it('copyBytes really copies a Buffer, unlike `Buffer.slice`', () => {
  const original = Buffer.from('x'.repeat(100));
  const copy = copyBytes(original);
  original.fill(0);
  expect(Buffer.from(copy).toString()).toBe('x'.repeat(100));
});

it('isBytes accepts only a Uint8Array, from any realm', () => {
  expect(isBytes(runInNewContext('new Uint8Array(3)'))).toBe(true);
  expect(isBytes(Buffer.from('abc'))).toBe(true);
  for (const other of [runInNewContext('new Uint16Array(3)'), new DataView(new ArrayBuffer(3)), [1], 'abc', null]) {
    expect(isBytes(other)).toBe(false);
  }
  expect(() => checkBytes('command', 'abc')).toThrow('command is "abc"; it must be a Uint8Array');
});

it('equalBytes requires the same length and content', () => {
  const equalsAbc = (text: string) => equalBytes(Buffer.from(text), Buffer.from('abc'));
  expect(['abc', 'ab', 'abcd', 'xbc', 'abx'].filter(equalsAbc)).toEqual(['abc']);
});

it.each([undefined, NaN])('allocating a length of %s does not corrupt later allocations', (length) => {
  allocateBytes(length as number);
  expect(allocateBytes(100)).toHaveLength(100);
});
