import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ServerQueue } from '../../../src/balancer/layers/server-queue.ts';
import { tagWithWaitKey } from '../../../src/balancer/layers/wait-keys.ts';
import { OverloadedError } from '../../../src/core/errors.ts';
import { inMicrotask } from '../../../src/core/microtask.ts';
import { mayLoseTimers, systemClock } from '../../../src/core/system.ts';
import { Deadlines } from '../../../src/core/waiting/deadlines.ts';
import { Cache } from '../../../src/traffic/cache/cache.ts';
import { LeakyQueue } from '../../../src/traffic/resilience/limits/leaky-queue.ts';

const discardTimers = (): void => void vi.useRealTimers().useFakeTimers();
const never = (): Promise<never> => new Promise(() => {});

beforeEach(discardTimers);
afterEach(() => void vi.unstubAllGlobals().useRealTimers());

it('inMicrotask rethrows the error of its callback as an uncaught error', async () => {
  const queued: (() => void)[] = [];
  vi.stubGlobal('queueMicrotask', (callback: () => void) => queued.push(callback));
  inMicrotask(() => void BigInt('text'));
  await Promise.resolve();
  expect(queued[0]).toThrow(SyntaxError);
});

describe('Deadlines under fake timers', () => {
  function setUp() {
    const open = new Set<number>();
    const expired: number[] = [];
    const deadlines = new Deadlines<number>({
      clock: systemClock,
      count: () => open.size,
      isOpen: (call) => open.has(call),
      expire: (call) => void expired.push(call),
    });
    const add = (call: number, ms: number): void => {
      open.add(call);
      deadlines.add(call, systemClock.now() + ms);
    };
    return { open, expired, deadlines, add };
  }

  it('expires only open calls, and keeps few timers of finished calls', async () => {
    const { open, expired, add } = setUp();
    await vi.advanceTimersByTimeAsync(50);
    for (let call = 0; call < 300; call++) {
      add(call, 100);
      if (call > 0) open.delete(call);
    }
    expect(vi.getTimerCount()).toBeLessThan(80);
    await vi.advanceTimersByTimeAsync(100);
    expect(expired).toEqual([0]);
  });

  it('stops all timers on close, even if a call was added twice', () => {
    const { deadlines, add } = setUp();
    for (const call of [1, 2, 1]) add(call, 100);
    deadlines.close();
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe('Cache, after the timer of a load was discarded,', () => {
  function setUp() {
    const load = vi.fn<() => Promise<string>>().mockImplementationOnce(never).mockResolvedValue('loaded');
    const cache = new Cache<string, string>({ load, loadTimeoutMs: 100 });
    cache.fetch('a').catch(() => {});
    discardTimers();
    return cache;
  }

  it('times out a caller that joins the load', async () => {
    const cache = setUp();
    const rejected = vi.fn();
    vi.advanceTimersByTime(60);
    cache.fetch('a').catch(rejected);
    await vi.advanceTimersByTimeAsync(39);
    expect(rejected).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(rejected.mock.calls).toMatchObject([[{ code: 'timeout' }]]);
  });

  it('loads the key again once the load is overdue', async () => {
    const cache = setUp();
    vi.advanceTimersByTime(100);
    expect(await Promise.race([cache.fetch('a'), vi.advanceTimersByTimeAsync(0)])).toBe('loaded');
  });
});

it('LeakyQueue keeps its pace, and admits calls again, after the timers of a full queue were discarded', async () => {
  const queue = new LeakyQueue({ limit: 1, windowMs: 100, maxWaitMs: 1000, maxQueued: 2 });
  const task = vi.fn();
  const run = (): void => void queue.run(task).catch(() => {});
  for (let i = 0; i < 3; i++) run();
  discardTimers();
  await vi.advanceTimersByTimeAsync(100);
  run();
  await vi.advanceTimersByTimeAsync(99);
  expect(task).toHaveBeenCalledTimes(2);
  run();
  await vi.advanceTimersByTimeAsync(1000);
  expect([task.mock.calls.length, vi.getTimerCount()]).toEqual([4, 0]);
});

it('ServerQueue polls with one timer, at a steady interval, after its timer was discarded', async () => {
  const queue = new ServerQueue(100, 5000, systemClock);
  const pick = vi.fn((): object => {
    throw tagWithWaitKey(new OverloadedError('the server', 1), {});
  });
  queue.acquire(pick).catch(() => {});
  discardTimers();
  for (let i = 0; i < 10; i++) {
    queue.acquire(pick).catch(() => {});
    await vi.advanceTimersByTimeAsync(30);
  }
  expect([pick.mock.calls.length, vi.getTimerCount()]).toEqual([4, 11]); // ten timeouts and the poll
  queue.close();
});

it('systemClock works with numeric timers and without setImmediate, as in a browser', async () => {
  vi.stubGlobal('setTimeout', () => 1).stubGlobal('setImmediate', undefined);
  const callback = vi.fn();
  systemClock.after(1, () => {});
  systemClock.soon!(callback);
  await Promise.resolve();
  expect(callback).toHaveBeenCalledOnce();
});

it('with real timers, `mayLoseTimers` returns false and `systemClock.soon` uses `setImmediate`', () => {
  const setImmediate = vi.fn();
  vi.useRealTimers();
  vi.stubGlobal('setTimeout', () => 1).stubGlobal('setImmediate', setImmediate);
  systemClock.soon!(() => {});
  expect([mayLoseTimers(), mayLoseTimers(), setImmediate.mock.calls.length]).toEqual([false, false, 1]);
});
