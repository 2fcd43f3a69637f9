import { expect, it } from 'vitest';
import { groupBy } from '../../../src/base/collections/grouped.ts';

it('`groupBy` keeps the order of groups and of their items', () => {
  expect([...groupBy([5, 2, 1, 4, 5], (n) => n % 2)]).toEqual([
    [1, [5, 1, 5]],
    [0, [2, 4]],
  ]);
});
