import { expect, it } from 'vitest';
import { DuplicateFilter } from '../../../src/host/forwarding/duplicate-filter.ts';

it('DuplicateFilter refuses an id that has left its window, and accepts later ids in any order', () => {
  const filter = new DuplicateFilter();
  filter.leads(1);
  filter.accept({ from: 'b', run: 1, id: 1 }, 1);
  for (let id = 1; id <= 2 * 16_384; id++) filter.accept({ from: 'c', run: 1, id }, 1);
  expect(() => filter.accept({ from: 'b', run: 1, id: 1 }, 1)).toThrow();
  for (const id of [3, 2]) expect(() => filter.accept({ from: 'b', run: 1, id }, 1)).not.toThrow();
});

/** Returns whether a server that has led terms 2 and 3 accepts a proposal. */
function newFilter() {
  const filter = new DuplicateFilter();
  for (const term of [2, 3]) filter.leads(term);
  return (id: number, term: number, run = 1, from = 'b'): boolean => {
    try {
      filter.accept({ from, run, id }, term);
      return true;
    } catch (error) {
      expect(error).toMatchObject({ code: 'proposal-lost', outcome: 'unknown' });
      return false;
    }
  };
}

it('DuplicateFilter accepts an id once per sender and incarnation', () => {
  const accepts = newFilter();
  expect([accepts(1, 2), accepts(1, 2), accepts(1, 2, 9), accepts(1, 2, 1, 'c')]).toEqual([true, false, true, true]);
});

it('`DuplicateFilter` refuses proposals from terms before this node first became leader', () => {
  const accepts = newFilter();
  expect([accepts(1, 1), accepts(2, 2), accepts(3, 3)]).toEqual([false, true, true]);
});

it('DuplicateFilter distinguishes a duplicate from a late proposal throughout its window', () => {
  const accepts = newFilter();
  for (let id = 2; id < 16_400; id++) accepts(id, 2);
  expect([accepts(2, 2), accepts(1, 2)]).toEqual([false, true]);
});

it('DuplicateFilter forgets the oldest ids and senders', () => {
  const accepts = newFilter();
  for (let run = 1; run <= 4097; run++) accepts(1, 2, run);
  for (let id = 2; id <= 2 * 16_384; id++) accepts(id, 2, 4097);
  expect([accepts(1, 2, 2), accepts(1, 2, 1)]).toEqual([false, true]);
});
