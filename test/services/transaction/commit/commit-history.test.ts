import { expect, it } from 'vitest';
import {
  emptyHistory,
  findInHistory,
  historyEntries,
  addToHistory,
} from '../../../../src/services/transaction/commit/commit-history.ts';

it('the commit history keeps at least the newest 10,000 entries, and evicts older entries', () => {
  const memory = emptyHistory<number>();
  for (let n = 0; n < 20_003; n++) addToHistory(memory, String(n), n);
  addToHistory(memory, '10001', -1);
  expect(['9999', '10000', '10001', '20002'].map((id) => findInHistory(memory, id))).toEqual([
    undefined,
    10_000,
    -1,
    20_002,
  ]);
  const all = new Map(historyEntries(memory));
  expect([all.size, all.get('10001')]).toEqual([10_003, -1]);
});
