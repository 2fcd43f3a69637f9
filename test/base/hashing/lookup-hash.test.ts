import { expect, it } from 'vitest';
import { hashKey32 } from 'quorate/hashing';
import { lookupHash } from '../../../src/base/hashing/lookup-hash.js';

it.each([42, 42n])('a string-only hash function receives the key %o as a string, even on the first lookup', (id) => {
  expect(lookupHash((key) => hashKey32(key.length > 0 ? key : ''))(id)).toBe(hashKey32('42'));
});

it('`lookupHash` passes numeric keys unchanged to a hash function that ignores low digits', () => {
  expect(lookupHash((key: unknown) => (typeof key === 'number' ? Math.floor(key / 1e9) : 0))(7e9)).toBe(7);
});
