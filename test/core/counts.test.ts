import { expect, it } from 'vitest';
import { MAX_COUNT_BYTES, readCount, writeCount } from '../../src/core/counts.ts';

it('round-trips consecutive varints on both sides of each power of two', () => {
  const counts = Array.from({ length: 53 }, (_, bits) => [2 ** bits, 2 ** (bits + 1) - 1]).flat();
  const bytes = new Uint8Array(MAX_COUNT_BYTES * counts.length);
  const end = counts.reduce((at, count) => writeCount(bytes, at, count), 0);
  const cursor = { at: 0 };
  expect(counts.map(() => readCount(bytes, cursor))).toEqual(counts);
  expect(cursor.at).toBe(end);
});

it.each([
  ['is truncated', '8080'],
  ['is 2^53', '8080808080808010'],
  ['has nine bytes', '808080808080808000'],
])('readCount returns -1 for a varint that %s', (_, hex) => {
  expect(readCount(Buffer.from(hex, 'hex'), { at: 0 })).toBe(-1);
});
