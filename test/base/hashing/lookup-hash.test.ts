import { expect, it } from 'vitest';
import { hashKey32 } from 'quorate/hashing';
import { lookupHash } from '../../../src/base/hashing/lookup-hash.ts';

it.each([42, 42n])('a string-only hash function receives the key %o as a string, even on the first lookup', (id) => {
  expect(lookupHash((key) => hashKey32(key.length > 0 ? key : ''))(id)).toBe(hashKey32('42'));
});

it('`lookupHash` passes numeric keys unchanged to a hash function that ignores low digits', () => {
  expect(lookupHash((key: unknown) => (typeof key === 'number' ? Math.floor(key / 1e9) : 0))(7e9)).toBe(7);
});

it('a custom hash gets a number as a string only if it throws for that number', () => {
  const hash = lookupHash((key: unknown) => {
    if (key === -1) throw new RangeError('negative');
    return typeof key === 'number' ? key : 99;
  });
  expect([0, 5, -1].map((key) => hash(key))).toEqual([0, 5, 99]);
});

it('a custom hash that accepts numbers but ignores bigints gets bigints as strings', () => {
  const hash = lookupHash((key: unknown) => (typeof key === 'bigint' ? 0 : Number(key)));
  expect([hash(5), hash(7n)]).toEqual([5, 7]);
});
