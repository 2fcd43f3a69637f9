import { expect, it } from 'vitest';
import { ReceiverTracker } from '../../../../src/services/transaction/messages/receivers.ts';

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

it('a receiver that timed out is called at once if a retry slot is free', () => {
  const tracker = new ReceiverTracker(4, 500);
  call(tracker, 'shop', true);
  expect(tracker.delayMs('shop', () => true)).toBe(0);
});

it.each([
  [12, 1001, 4],
  [11, 1001, 3],
  [2, 1001, 1],
  [12, 1000, 12],
])(
  'with %i slots and two busy receivers, a receiver whose last call took %i ms gets %i slots',
  (concurrency, tookMs, share) => {
    const tracker = new ReceiverTracker(concurrency, 5000);
    for (const receiver of ['shop', 'bank']) tracker.begin(receiver);
    for (const receiver of ['bank', 'idle']) call(tracker, receiver, false);
    tracker.end('shop', { tookMs, hasTimedOut: false });
    let calls = 0;
    for (; calls < concurrency && tracker.delayMs('shop', () => false) === 0; calls++) tracker.begin('shop');
    expect(calls).toBe(share);
  },
);

it('messages for a slow receiver are staggered at its rate, over at most one timeout', () => {
  const tracker = new ReceiverTracker(6, 2000);
  for (let calls = 0; calls < 4; calls++) tracker.begin('shop');
  tracker.end('shop', { tookMs: 1800, hasTimedOut: false });
  expect(Array.from({ length: 5 }, () => tracker.delayMs('shop', () => true))).toEqual([600, 1200, 1800, 2400, 1000]);
});
