import { expect, it } from 'vitest';
import { copyData } from '../../src/core/copy-data.ts';

it('copies a circular value with the same cycle', () => {
  const value = { list: [] as unknown[], map: new Map<string, unknown>() };
  value.list.push(value);
  value.map.set('self', value.map);
  const copy = copyData(value);
  expect(copy).not.toBe(value);
  expect(copy.list[0]).toBe(copy);
  expect(copy.map.get('self')).toBe(copy.map);
});

it('keeps functions and instances of other classes, and an object without a prototype stays without one', () => {
  const value = { run() {}, url: new URL('http://example.invalid'), bare: Object.create(null) as object };
  const copy = copyData(value);
  expect(copy).toStrictEqual(value);
  expect(copy.url).toBe(value.url);
  expect(Object.getPrototypeOf(copy.bare)).toBeNull();
});
