import { expect, it } from 'vitest';
import { excesses, noCosts } from './costs.ts';

it.each([
  [1000, 3200, []],
  [1000, 3201, ['packets: 1000 on a, 3201 on b']],
  [3201, 1000, ['packets: 3201 on a, 1000 on b']],
  [0, 200, []],
])('compares %i packets with %i by a factor of three and an allowance', (a, b, expected) => {
  const runs = new Map(Object.entries({ a: { ...noCosts(), packets: a }, b: { ...noCosts(), packets: b } }));
  expect(excesses(runs)).toEqual(expected);
});
