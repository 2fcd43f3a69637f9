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
