import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { WaitingCalls } from '../../../src/base/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const clock = new VirtualClock();

it('`WaitingCalls.until` removes its abort listener once the condition is met', async () => {
  const { signal } = new AbortController();
  const waiters = new WaitingCalls();
  const waiting = waiters.until({ clock, signal }, () => true);
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  waiters.check();
  await waiting;
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it.each([
  ['fulfilled', (waiters: WaitingCalls) => waiters.check()],
  ['rejected', (waiters: WaitingCalls) => waiters.rejectAll(new Error('closed'))],
])('aborting one `WaitingCalls.until` call does not prevent the other calls from being %s', async (status, end) => {
  const waiters = new WaitingCalls();
  const controller = new AbortController();
  const others = Promise.allSettled([1, 2, 3].map(() => waiters.until({ clock }, () => true)));
  const givenUp = waiters.until({ clock, signal: controller.signal }, () => true);
  controller.abort('enough');
  await expect(givenUp).rejects.toBe('enough');
  end(waiters);
  expect(await others).toMatchObject([{ status }, { status }, { status }]);
});
