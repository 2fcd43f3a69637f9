import { expect, it } from 'vitest';
import { fitsReserve } from '../../../src/services/engine-client/reserve.ts';

it('a tenant with at most 1/16 of the quota may exceed the quota by at most 1/8', () => {
  expect(fitsReserve(1600, 1800, 100)).toBe(true);
  expect(fitsReserve(1600, 1800, 101)).toBe(false);
  expect(fitsReserve(1600, 1801, 100)).toBe(false);
});
