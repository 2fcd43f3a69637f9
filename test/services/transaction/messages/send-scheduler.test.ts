import { expect, it } from 'vitest';
import { SendScheduler } from '../../../../src/services/transaction/messages/send-scheduler.ts';

/** Queues one group per letter and starts as many as fit. A capital letter marks a suspect (failing or slow) group. */
function start(concurrency: number, keys: string) {
  const lanes = new SendScheduler(concurrency);
  for (const key of keys) lanes.add({ key, messages: [], read: 0, isSuspect: key < 'a' });
  return { lanes, sending: [...keys].flatMap(() => lanes.next() ?? []) };
}

it.each([
  [5, 'ABCabcd', 'AaBbc'],
  [5, 'ABC', 'AB'],
  [1, 'AB', 'A'],
])('with a concurrency of %i and the queued keys %s, the scheduler starts sending %s', (concurrency, keys, sent) => {
  expect(
    start(concurrency, keys)
      .sending.map(({ key }) => key)
      .join(''),
  ).toBe(sent);
});

it('`markSuspect` succeeds only while a slot for suspect groups is free', () => {
  const { lanes, sending } = start(4, 'abc');
  expect([...sending, sending[0]!].map((group) => lanes.markSuspect(group))).toEqual([true, true, false, true]);
  lanes.end(sending[0]!);
  expect(lanes.markSuspect(sending[2]!)).toBe(true);
});

it('the scheduler does not send groups that `takeSuspects` removed', () => {
  const { lanes, sending } = start(1, 'ABC');
  expect(lanes.capacity).toEqual({ fresh: true, retries: false });
  lanes.end(sending[0]!);
  expect([lanes.takeSuspects().length, lanes.next()]).toEqual([2, undefined]);
});
