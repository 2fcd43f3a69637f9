import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, it } from 'vitest';
import { systemClock } from '../../../src/entries/core.ts';
import { scheduleTurn } from '../../../src/host/driver/shared-turn.ts';

it('`scheduleTurn` runs all due callbacks first, then their microtasks, then any callback that they scheduled', async () => {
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

it('`scheduleTurn` runs each callback in the async context that scheduled it', async () => {
  const tenant = new AsyncLocalStorage<string>();
  const readInTurn = () => new Promise((resolve) => scheduleTurn(systemClock, () => resolve(tenant.getStore())));
  const seen = await Promise.all([tenant.run('a', readInTurn), tenant.run('b', readInTurn), readInTurn()]);
  expect(seen).toEqual(['a', 'b', undefined]);
});

it('`scheduleTurn` does not batch callbacks on a custom clock', () => {
  const callbacks: (() => void)[] = [];
  const clock = { ...systemClock, soon: (callback: () => void) => void callbacks.push(callback) };
  const order: string[] = [];
  for (const name of ['first', 'second']) scheduleTurn(clock, () => order.push(name));
  for (const callback of callbacks.reverse()) callback();
  expect(order).toEqual(['second', 'first']);
});
