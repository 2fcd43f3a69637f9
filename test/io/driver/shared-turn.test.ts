import { expect, it } from 'vitest';
import { systemClock } from '../../../src/entries/core.js';
import { scheduleTurn } from '../../../src/io/driver/shared-turn.js';

it('runs all due turns before their microtasks, and a turn that they schedule afterwards', async () => {
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    scheduleTurn(systemClock, () => {
      order.push('first');
      queueMicrotask(() => order.push('write'));
      scheduleTurn(systemClock, () => (order.push('later'), resolve()));
    });
    scheduleTurn(systemClock, () => order.push('second'));
  });
  expect(order).toEqual(['first', 'second', 'write', 'later']);
});
