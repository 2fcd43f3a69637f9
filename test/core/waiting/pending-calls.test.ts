import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { PendingCalls } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const clock = new VirtualClock();

it('`PendingCalls.until` removes its abort listener once the condition is met', async () => {
  const { signal } = new AbortController();
  const waiters = new PendingCalls();
  const waiting = waiters.until({ clock, signal }, () => true);
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  waiters.check();
  await waiting;
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it.each([
  ['fulfilled', (waiters: PendingCalls) => waiters.check()],
  ['rejected', (waiters: PendingCalls) => waiters.rejectAll(new Error('closed'))],
])('aborting one `PendingCalls.until` call does not prevent the other calls from being %s', async (status, end) => {
  const waiters = new PendingCalls();
  const controller = new AbortController();
  const others = Promise.allSettled([1, 2, 3].map(() => waiters.until({ clock }, () => true)));
  const givenUp = waiters.until({ clock, signal: controller.signal }, () => true);
  controller.abort('enough');
  await expect(givenUp).rejects.toBe('enough');
  end(waiters);
  expect(await others).toMatchObject([{ status }, { status }, { status }]);
});

it('passes an event only to the calls of its key, and forgets a key without calls', async () => {
  const calls = new PendingCalls<string, number>();
  const first = calls.until({}, (value) => value, 'a');
  const second = calls.until({}, (value) => value, 'b');
  calls.check('a', 1);
  expect([await first, calls.keys(), calls.size]).toEqual([1, ['b'], 1]);
  calls.reject('b', 'gone');
  await expect(second).rejects.toBe('gone');
  expect([calls.keys(), calls.size]).toEqual([[], 0]);
});

it('rejects pending and later calls after `close`', async () => {
  const calls = new PendingCalls();
  const pending = calls.until({}, () => true);
  calls.close('closed');
  await expect(pending).rejects.toBe('closed');
  await expect(calls.until({}, () => true)).rejects.toBe('closed');
});
