import { expect, it } from 'vitest';
import { storedValue, stringifyValue, valueOf } from '../../../src/services/transaction/stored-value.ts';

const date = new Date(1234);

it.each<[string, unknown]>([
  ['undefined', undefined],
  ['null', null],
  ['a bigint', 2n ** 70n],
  ['a date', date],
  ['a bigint beside a date', { total: -5n, date }],
  ['a nested value', { '': [1n, '2', null, { value: 3n, dates: [date, date.toISOString()] }] }],
  ['an object that occurs twice', Array(2).fill({ total: 1n })],
])('%s is restored from its stored JSON', (_, value) => {
  expect(valueOf(JSON.parse(JSON.stringify(storedValue(value))) as object)).toEqual(value);
});

it('the stored JSON omits empty path lists, and lists the paths of bigints and dates', () => {
  expect(stringifyValue([1])).toBe('{"value":[1]}');
  expect(storedValue([1])).toStrictEqual({ value: [1] });
  expect(stringifyValue([date, 1n])).toBe(`{"value":["${date.toISOString()}","1"],"bigints":[["1"]],"dates":[["0"]]}`);
});

it('restoring a value does not change its stored form', () => {
  const stored = storedValue({ total: 1n });
  valueOf(stored);
  expect(stored.value).toEqual({ total: '1' });
});

it('a stored bigint path is ignored unless it points to an own property that holds a string', () => {
  const value = { order: { undefined: '1' }, note: null };
  const bigints = [['missing'], ['order'], ['note', 'id'], ['constructor', 'name']];
  expect(valueOf({ value, bigints })).toEqual(value);
});
