import { expect, it } from 'vitest';
import { isDeepEqual, merge } from '../../../src/services/config/tree.ts';

it.each([
  [new Date(0), new Date(0).toJSON()],
  [{}, []],
  [{}, null],
  [{ a: undefined }, { b: 1 }],
])('isDeepEqual distinguishes %o from %o', (one, other) => {
  expect([isDeepEqual(one, other), isDeepEqual(other, one)]).toEqual([false, false]);
});

it.each([{}, { length: 1 }, { 0: 'x', 2: 'y' }])('merging %o over a two-item list replaces the list', (group) => {
  expect(merge([['a', 'b'], group])).toEqual(group);
});
