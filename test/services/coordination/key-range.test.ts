import { expect, it } from 'vitest';
import { rangeOf } from '../../../src/services/coordination/key-range.ts';

it.each([
  ['a/', 'a0'],
  ['a\ud7ff', 'a\ue000'],
  ['a\uffff', 'a\u{10000}'],
  ['a\u{1f3ff}', 'a\u{1f400}'],
  ['a\u{10ffff}\u{10ffff}', 'b'],
])('`rangeOf` gives the prefix %j the exclusive upper bound %j', (prefix, end) => {
  expect(rangeOf(prefix)).toEqual([prefix, end]);
});
