import { expect, it } from 'vitest';
import { sizeOf } from '../../../src/core/codec/plain-size.ts';
import { deepCopy } from '../../../src/paxos/register/value.ts';

const nested = (depth: number): unknown => (depth === 0 ? true : [nested(depth - 1)]);

it.each(['\x7f\x80', '\u07ff\u0800', '\ud7ff\ue000', '\u{10000}é\u{10ffff}'])(
  '`sizeOf` counts the UTF-8 bytes of a string (case %#)',
  (text) => {
    expect(sizeOf(text)).toBe(5 + Buffer.byteLength(text));
  },
);

it.each<[string, unknown, number]>([
  ['bytes under a key', { é: new Uint8Array(100) }, 117],
  ['three items', [1.5, null, 'ab'], 22],
  ['three keys', { a: 1.5, b: null, c: 'ab' }, 40],
  ['a function', () => {}, Infinity],
  ['a class instance after plain items', [1, 2, new Map()], Infinity],
  ['NaN after plain fields', { a: 1, b: 2, c: NaN }, Infinity],
  ['50 levels', nested(50), 251],
  ['51 levels', { deep: nested(50) }, Infinity],
  ['two low surrogates', '\udc00\udc00', Infinity],
  ['two high surrogates', '\ud800\udbff', Infinity],
  ['a high surrogate before a character', '\ud800\ue000', Infinity],
  ['the key __proto__', JSON.parse('{"__proto__":1}'), Infinity],
])('`sizeOf` returns the expected size for a value with %s', (_, value, size) => {
  expect(sizeOf(value)).toBe(size);
});

it.each([
  [[true, true], 6],
  [{ a: true, b: true }, 12],
])('`sizeOf` exceeds the limit if the first item of %j reaches the limit of %i exactly', (value, limit) => {
  expect(sizeOf(value, 0, limit)).toBeGreaterThan(limit);
});

it('deepCopy() copies the bytes of a nested Buffer', () => {
  const bytes = Buffer.of(1, 2);
  const copy = deepCopy({ rows: [bytes] });
  bytes.fill(9);
  expect(copy).toEqual({ rows: [Uint8Array.of(1, 2)] });
});
