import { expect, it } from 'vitest';
import { greatestCommonDivisor, sum } from '../../src/core/arithmetic.ts';

it('`sum` adds the numbers of an iterable, and returns 0 if it is empty', () => {
  expect([sum(new Set([2, -3, 7.5])), sum([])]).toEqual([6.5, 0]);
});

it.each([
  [12, 18, 6],
  [21, 13, 1],
  [0, 5, 5],
  [5, 0, 5],
])('the greatest common divisor of %i and %i is %i', (a, b, divisor) => {
  expect(greatestCommonDivisor(a, b)).toBe(divisor);
});
