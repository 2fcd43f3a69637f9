import { crc32 as zlib } from 'node:zlib';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { crc32, crc32Word } from '../../../src/entries/core.js';

it('has the check value of the catalogue', () => {
  expect(crc32(Buffer.from('123456789'))).toBe(0xcbf43926);
});

it('agrees with zlib, also where it goes on after other bytes', () => {
  const bytes = fc.uint8Array({ maxLength: 100 });
  fc.assert(fc.property(bytes, bytes, (a, b) => void expect(crc32(b, crc32(a))).toBe(zlib(b, zlib(a)))));
});

it('takes a number for its four bytes', () => {
  expect(crc32Word(0x34333231, crc32(Buffer.from('0')))).toBe(crc32(Buffer.from('01234')));
});
