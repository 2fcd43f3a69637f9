import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { Waiters } from '../../../src/io/transport/stream/waiters.js';

it('whoever waited for a peer leaves no listener at the signal', async () => {
  const { signal } = new AbortController();
  const waiters = new Waiters();
  const waiting = waiters.wait('a', signal);
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  waiters.release('a');
  await waiting;
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it.each([
  ['fulfilled', (waiters: Waiters) => waiters.release('a')],
  ['rejected', (waiters: Waiters) => waiters.rejectAll(new Error('closed'))],
])('all waits for a peer are %s, also after one was given up', async (status, end) => {
  const waiters = new Waiters();
  const controller = new AbortController();
  const others = Promise.allSettled([1, 2, 3].map(() => waiters.wait('a', undefined)));
  const givenUp = waiters.wait('a', controller.signal);
  controller.abort('enough');
  await expect(givenUp).rejects.toBe('enough');
  end(waiters);
  expect(await others).toMatchObject([{ status }, { status }, { status }]);
});
