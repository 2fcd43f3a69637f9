import { expect, it } from 'vitest';
import { isSame, merge } from '../../../src/base/config/tree.js';

it.each([
  [new Date(0), new Date(0).toJSON()],
  [{}, []],
  [{}, null],
  [{ a: undefined }, { b: 1 }],
])('isSame distinguishes %o from %o', (one, other) => {
  expect([isSame(one, other), isSame(other, one)]).toEqual([false, false]);
});

it.each([{}, { length: 1 }, { 0: 'x', 2: 'y' }])('merging %o over a two-item list replaces the list', (group) => {
  expect(merge([['a', 'b'], group])).toEqual(group);
});
