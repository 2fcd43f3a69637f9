import { expect, it } from 'vitest';
import { ReceiverTracker } from '../../../../src/services/transaction/messages/receivers.js';

function call(tracker: ReceiverTracker, receiver: string, hasTimedOut: boolean): void {
  tracker.begin(receiver);
  tracker.end(receiver, { tookMs: hasTimedOut ? 500 : 1, hasTimedOut });
}

it('beyond 1000 slow receivers, only the least recently called is forgotten', () => {
  const tracker = new ReceiverTracker(4, 500);
  for (const index of [...Array(1000).keys(), 0, 1000]) call(tracker, `${index}`, true);
  expect(['0', '1', '2', '1000'].map((receiver) => tracker.delayMs(receiver, () => false))).toEqual([500, 0, 500, 500]);
});

it('a receiver that timed out is no longer delayed after a fast response', () => {
  const tracker = new ReceiverTracker(4, 500);
  for (const hasTimedOut of [true, false]) call(tracker, 'shop', hasTimedOut);
  expect(tracker.delayMs('shop', () => false)).toBe(0);
});
