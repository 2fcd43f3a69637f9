import { expect, it } from 'vitest';
import { DuplicateFilter } from '../../../src/replication/consensus/leader-log/duplicate-filter.js';

it('DuplicateFilter refuses an id that has left its window, and accepts later ids in any order', () => {
  const filter = new DuplicateFilter();
  filter.leads(1);
  filter.accept({ from: 'b', run: 1, id: 1 }, 1);
  for (let id = 1; id <= 2 * 16_384; id++) filter.accept({ from: 'c', run: 1, id }, 1);
  expect(() => filter.accept({ from: 'b', run: 1, id: 1 }, 1)).toThrow();
  for (const id of [3, 2]) expect(() => filter.accept({ from: 'b', run: 1, id }, 1)).not.toThrow();
});
