import { expect, it, vi } from 'vitest';
import { shrink } from '../../../../src/tools/testing/simulation/shrink.ts';

const ITEMS = [...Array(13).keys()];

it('shrinking keeps only the items that a failure needs', () => {
  expect(shrink(ITEMS, (left) => [0, 5, 12].every((item) => left.includes(item)))).toEqual([0, 5, 12]);
});

it('shrinking stops when its budget of attempts is used up', () => {
  const fails = vi.fn(() => false);
  expect([shrink(ITEMS, fails, 5), fails.mock.calls.length]).toEqual([ITEMS, 5]);
});
