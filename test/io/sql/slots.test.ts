import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { Slots } from '../../../src/io/sql/slots.ts';

it('a waiting call rejects when its signal aborts, and takes no slot', async () => {
  const slots = new Slots(1);
  const tag = await slots.acquire(undefined, false);
  const controller = new AbortController();
  const waiting = slots.acquire(controller.signal, false);
  controller.abort(new Error('stop'));
  slots.free(tag);
  await expect(waiting).rejects.toThrow('stop');
  expect(await slots.acquire(undefined, false)).toBe(tag);
});

it('a call leaves no listener on its signal once it has a slot, whether or not it waited', async () => {
  const slots = new Slots(1);
  const { signal } = new AbortController();
  await slots.acquire(signal, false);
  const waiting = slots.acquire(signal, false);
  slots.free();
  await waiting;
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
