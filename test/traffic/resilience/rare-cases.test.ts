import { expect, it } from 'vitest';
import {
  ConcurrencyLimiter,
  Failover,
  RateLimiter,
  RedisRateLimiter,
  RequestScheduler,
  type ConcurrencyAlgorithm,
} from '../../../src/entries/resilience.js';
import { VirtualClock } from '../../../src/entries/testing.js';

it('a target that is chosen by hand gets calls, though it was out', async () => {
  const failover = new Failover({ targets: ['a', 'b'], failback: 'manual' });
  failover.setAvailable('a', false);
  failover.switchTo('a');
  expect(await failover.run((target) => target)).toBe('a');
});

it('a concurrency limiter forgets how busy an earlier window was', () => {
  const busy: number[] = [];
  const algorithm: ConcurrencyAlgorithm = { limit: 5, update: ({ inFlight }) => void busy.push(inFlight) };
  const limiter = new ConcurrencyLimiter({ algorithm, minCalls: 1, windowMs: 0 });
  for (let i = 0; i < 3; i++) limiter.enter();
  for (let i = 0; i < 3; i++) limiter.leave(1, 'succeeded');
  expect(busy).toEqual([3, 2, 1]);
});

it('a scheduler sheds as slowly in its second overload as in its first', async () => {
  const clock = new VirtualClock();
  const scheduler = new RequestScheduler({ maxConcurrent: 1, queueTimeoutMs: 60_000, clock });
  const overload = async (): Promise<number> => {
    const done = await scheduler.acquire();
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 40; i++) {
      calls.push(scheduler.run(() => {}).catch(() => {}));
      clock.advance(100);
    }
    const { queued } = scheduler;
    done();
    await Promise.all(calls);
    return queued;
  };
  const first = await overload();
  expect(first).toBeLessThan(40);
  expect(await overload()).toBe(first);
});

it('a batch counts with all its calls while Redis is away', async () => {
  const redis = { eval: (): Promise<unknown> => Promise.reject(new Error('away')) };
  const limiter = new RedisRateLimiter({
    redis,
    limit: 10,
    windowMs: 1000,
    onError: () => {},
    clock: new VirtualClock(),
  });
  expect([await limiter.allow('k', 8), await limiter.allow('k', 8)]).toEqual([true, false]);
});

it('setLimit takes a change of the burst alone', () => {
  const limiter = new RateLimiter({ limit: 10, windowMs: 1000, clock: new VirtualClock() });
  limiter.setLimit({ limit: 10, windowMs: 1000, burst: 1 });
  expect([limiter.allow(), limiter.allow()]).toEqual([true, false]);
});
