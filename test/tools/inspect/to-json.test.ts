import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { toJson } from '../../../src/tools/inspect/to-json.ts';

it.each([
  ['a bigint as a string', 2n ** 64n, '18446744073709551616'],
  ['non-finite numbers as strings', [Infinity, -Infinity, NaN], ['Infinity', '-Infinity', 'NaN']],
  ['bytes as base64', Uint8Array.of(1, 2, 255), 'AQL/'],
  ['a map as an object', new Map([['a', new Map([[1, 2n]])]]), { a: { 1: '2' } }],
  ['a set as an array', new Set(['a', 'b']), ['a', 'b']],
  ['a date in ISO 8601 format', new Date(0), '1970-01-01T00:00:00.000Z'],
  ['an invalid date as a string', new Date(NaN), 'Invalid Date'],
  [
    'the code and cause of any error',
    Object.assign(new Error('no', { cause: 7 }), { code: 'EIO' }),
    { name: 'Error', message: 'no', code: 'EIO', cause: 7 },
  ],
  ['no functions', { a: () => 1, b: undefined, c: [undefined] }, { c: [null] }],
  ['a `__proto__` key like any other key', JSON.parse('{"__proto__":1}'), JSON.parse('{"__proto__":1}')],
])('serializes %s', (_, value, json) => {
  expect(toJson(value)).toEqual(json);
});

it("serializes an error's name, message, code and outcome, but not its stack", () => {
  const error = new QuorateError('timeout', 'no answer', { outcome: 'unknown' });
  expect(toJson({ error })).toEqual({
    error: { name: 'QuorateError', message: 'no answer', code: 'timeout', outcome: 'unknown' },
  });
});

it('replaces circular references but keeps repeated references', () => {
  const shared = { a: 1 };
  const value: Record<string, unknown> = { first: shared, second: shared };
  value['itself'] = value;
  expect(toJson(value)).toEqual({ first: { a: 1 }, second: { a: 1 }, itself: '…' });
});

it('`toJson` truncates an array after 100,000 values', () => {
  const json = toJson(Array.from({ length: 200_000 }, (_, i) => i)) as unknown[];
  expect([json.length, json.at(-1)]).toEqual([100_000, '…']);
});

it("`toJson` omits an object's remaining keys after 100,000 values", () => {
  expect(Object.keys(toJson({ large: Array(100_000).fill(0), late: 1 })!)).toEqual(['large']);
});

it('`toJson` keeps only the first 100,000 bytes of a byte array', () => {
  const bytes = Buffer.from(toJson(new Uint8Array(100_010).fill(1, 100_000)) as string, 'base64');
  expect([bytes.length, bytes.includes(1)]).toEqual([100_000, false]);
});
