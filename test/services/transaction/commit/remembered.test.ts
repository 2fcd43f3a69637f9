import { expect, it } from 'vitest';
import {
  nothingRemembered,
  recall,
  recallAll,
  remember,
} from '../../../../src/services/transaction/commit/remembered.js';

it('a full generation is remembered behind the newest values, and no more', () => {
  const memory = nothingRemembered<number>();
  for (let n = 0; n < 20_003; n++) remember(memory, String(n), n);
  remember(memory, '10001', -1);
  expect(['9999', '10000', '10001', '20002'].map((id) => recall(memory, id))).toEqual([undefined, 10_000, -1, 20_002]);
  const all = new Map(recallAll(memory));
  expect([all.size, all.get('10001')]).toEqual([10_003, -1]);
});
