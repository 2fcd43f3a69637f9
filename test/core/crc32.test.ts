import { crc32 as zlib } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { crc32Word, crc32 } from '../../src/core/crc32.ts';

it('crc32 produces the standard check value for "123456789"', () => {
  expect(crc32(Buffer.from('123456789'))).toBe(0xcbf43926);
});

it('crc32 matches zlib when continuing from a previous checksum', async () => {
  const bytes = fc.uint8Array({ maxLength: 100 });
  await fc.assert(fc.property(bytes, bytes, (a, b) => void expect(crc32(b, crc32(a))).toBe(zlib(b, zlib(a)))));
});

it('crc32Word hashes a number as four little-endian bytes', () => {
  expect(crc32Word(0x34333231, crc32(Buffer.from('0')))).toBe(crc32(Buffer.from('01234')));
});
