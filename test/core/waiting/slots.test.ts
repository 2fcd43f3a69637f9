import { expect, it } from 'vitest';
import { Slots } from '../../../src/core/waiting/slots.ts';

it('admits urgent waiters first, and the others in the order of their arrival', async () => {
  const [slots, order] = [new Slots(1), [] as string[]];
  await slots.acquire();
  const wait = async (name: string): Promise<void> => {
    await slots.acquire(undefined, name === 'urgent');
    order.push(name);
    slots.release();
  };
  const all = Promise.all(['first', 'second', 'urgent'].map(wait));
  slots.release();
  await all;
  expect(order).toEqual(['urgent', 'first', 'second']);
});

it('keeps reserved slots for urgent callers', () => {
  const slots = new Slots(1, 2);
  expect([false, false, true, true].map((isUrgent) => slots.tryAcquire(isUrgent))).toEqual([true, false, true, false]);
});

it('gives no slot to a waiter whose signal has aborted', async () => {
  const [slots, controller] = [new Slots(1), new AbortController()];
  await slots.acquire();
  const waiting = slots.acquire(controller.signal);
  controller.abort('stop');
  slots.release();
  await expect(waiting).rejects.toBe('stop');
  expect([slots.used, slots.waiting]).toEqual([0, 0]);
});

it('frees the slot of work that throws', async () => {
  const slots = new Slots(1);
  await expect(slots.run(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
  expect(slots.used).toBe(0);
});

it('admits waiters when the limit rises', async () => {
  const slots = new Slots(0);
  const waiting = slots.acquire();
  slots.resize(1);
  await waiting;
  expect(slots.used).toBe(1);
});

it('rejects the waiters and keeps the holders on `rejectWaiting`', async () => {
  const slots = new Slots(1);
  await slots.acquire();
  const waiting = slots.acquire();
  slots.rejectWaiting('down');
  await expect(waiting).rejects.toBe('down');
  expect([slots.used, slots.waiting]).toEqual([1, 0]);
});
