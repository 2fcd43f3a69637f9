import { expect, it } from 'vitest';
import { SendScheduler } from '../../../../src/services/transaction/messages/send-scheduler.js';

/** Capital letters are the keys of suspect groups. */
function start(concurrency: number, keys: string) {
  const lanes = new SendScheduler(concurrency);
  for (const key of keys) lanes.add({ key, messages: [], read: 0, isSuspect: key < 'a' });
  return { lanes, sending: [...keys].flatMap(() => lanes.next() ?? []) };
}

it.each([
  [5, 'ABCabcd', 'AaBbc'],
  [5, 'ABC', 'AB'],
  [1, 'AB', 'A'],
])('%i lanes given %s send %s: suspects alternate, and get at most half', (concurrency, keys, sent) => {
  expect(
    start(concurrency, keys)
      .sending.map(({ key }) => key)
      .join(''),
  ).toBe(sent);
});

it('a group becomes a suspect only while suspects have room', () => {
  const { lanes, sending } = start(4, 'abc');
  expect([...sending, sending[0]!].map((group) => lanes.markSuspect(group))).toEqual([true, true, false, true]);
  lanes.end(sending[0]!);
  expect(lanes.markSuspect(sending[2]!)).toBe(true);
});

it('suspects that are taken out are not sent', () => {
  const { lanes, sending } = start(1, 'ABC');
  expect(lanes.capacity).toEqual({ fresh: true, retries: false });
  lanes.end(sending[0]!);
  expect([lanes.takeSuspects().length, lanes.next()]).toEqual([2, undefined]);
});
