import { expect, it, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { RetryBudget } from 'quorate/balancer/layers';
import { QuorateError } from 'quorate/core';
import { AttemptTracker } from '../../../src/balancer/layers/attempts.ts';
import { QueueTime } from '../../../src/balancer/layers/queue-time.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

it.each([
  ['does not blame the server for a timeout at the deadline after a long wait', 90, 10, 'timeout', false],
  ['blames the server for a timeout after a short wait', 10, 90, 'timeout', true],
  ['blames the server for a timeout before the deadline', 90, 5, 'timeout', true],
  ['blames the server for another error at the deadline', 90, 10, 'server-error', true],
] as const)('a queued request %s', async (_, queuedMs, serverMs, code, failed) => {
  const clock = new VirtualClock();
  const queueTime = new QueueTime(clock);
  await queueTime.measure(Promise.resolve().then(() => clock.advance(queuedMs)));
  const rules = { budget: new RetryBudget(), maxAttempts: 1, clock, deadline: 100, queueTime };
  const tracker = new AttemptTracker<void>(new RoundRobin(), undefined, rules);
  const done = vi.fn();
  clock.advance(serverMs);
  tracker.recordFailure({ node: 'a', done }, new QuorateError(code, 'failed'));
  expect(done).toHaveBeenCalledWith(expect.objectContaining({ failed }));
});

it('`exceedsServerTime` is true while the total queue time exceeds the time since the last wait ended', async () => {
  const clock = new VirtualClock();
  const time = new QueueTime(clock);
  expect(time.exceedsServerTime).toBe(false);
  for (const ms of [30, 20]) {
    clock.advance(1000);
    await time.measure(Promise.resolve().then(() => clock.advance(ms)));
  }
  clock.advance(49);
  expect(time.exceedsServerTime).toBe(true);
  clock.advance(1);
  expect(time.exceedsServerTime).toBe(false);
});
