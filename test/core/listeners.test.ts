import { expect, it } from 'vitest';
import { Listeners } from '../../src/core/listeners.ts';

it('all listeners see events in the same order, including events emitted by a listener', () => {
  const listeners = new Listeners<[number]>();
  const seen: number[] = [];
  listeners.add((change) => {
    if (change < 3) listeners.emit(change + 1);
  });
  listeners.add((change) => seen.push(change));
  listeners.emit(1);
  listeners.emit(4);
  expect(seen).toEqual([1, 2, 3, 4]);
});
