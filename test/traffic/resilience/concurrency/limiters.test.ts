import { describe, expect, it } from 'vitest';
import { OverloadedError, TimeoutError } from 'quorate/core';
import { aimd, Bulkhead, ConcurrencyLimiter, type ConcurrencyAlgorithm } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

describe('ConcurrencyLimiter', () => {
  const make = (): { clock: VirtualClock; limiter: ConcurrencyLimiter } => {
    const clock = new VirtualClock();
    return { clock, limiter: new ConcurrencyLimiter({ algorithm: aimd({ initial: 2, min: 1 }), clock }) };
  };

  it('refuses calls beyond its limit, which it adjusts once a second at most', async () => {
    const { clock, limiter } = make();
    const call = (): Promise<void> => limiter.run(() => new Promise((resolve) => void clock.after(10, resolve)));
    const limits: number[] = [];
    for (let i = 0; i < 200; i++) {
      const [first, second] = [call(), call()];
      await clock.run(10);
      await Promise.all([first, second]);
      if (limits.at(-1) !== limiter.status().limit) limits.push(limiter.status().limit);
    }
    expect(limits).toEqual([2, 3, 4]); // two concurrent calls are too few to justify further growth
    const calls = Array.from({ length: 5 }, call);
    await expect(calls[4]).rejects.toThrow(OverloadedError);
    expect(limiter.status()).toEqual({ limit: 4, inFlight: 4, refused: 1 });
    await clock.run(10);
    expect(limiter.status().inFlight).toBe(0);
  });

  it('counts timeouts as drops, and ignores other errors', async () => {
    const { limiter } = make();
    for (let i = 0; i < 20; i++) await limiter.run(() => Promise.reject(new Error('no'))).catch(() => {});
    expect(limiter.status().limit).toBe(2);
    for (let i = 0; i < 10; i++) await limiter.run(() => Promise.reject(new TimeoutError('it', 1))).catch(() => {});
    expect(limiter.status()).toEqual({ limit: 1, inFlight: 0, refused: 0 });
  });
});

describe('Bulkhead', () => {
  it('enforces `maxConcurrent` and `maxPerKey`', async () => {
    const bulkhead = new Bulkhead({ maxConcurrent: 3, maxPerKey: 2 });
    const ends: (() => void)[] = [];
    const call = (key: string): Promise<void> =>
      bulkhead.run(() => new Promise<void>((resolve) => ends.push(resolve)), { key });
    const first = [call('a'), call('a')];
    await expect(call('a')).rejects.toThrow('the bulkhead, for this key, reached its limit of 2');
    const third = call('b');
    await expect(call('c')).rejects.toThrow('the bulkhead reached its limit of 3');
    expect(bulkhead.status()).toEqual({ inFlight: 3, keys: 2, refused: 2 });
    for (const end of ends) end();
    await Promise.all([...first, third]);
    expect(bulkhead.status()).toEqual({ inFlight: 0, keys: 0, refused: 2 });
  });

  it('releases the slot when a task throws synchronously', async () => {
    const bulkhead = new Bulkhead({ maxConcurrent: 1 });
    const task = (): never => {
      throw new Error('no');
    };
    for (let i = 0; i < 2; i++) await expect(bulkhead.run(task)).rejects.toThrow('no');
  });
});

describe('calling leave() twice', () => {
  it('does not add capacity to a Bulkhead', () => {
    const bulkhead = new Bulkhead({ maxConcurrent: 1 });
    bulkhead.enter();
    bulkhead.leave();
    bulkhead.leave();
    expect([bulkhead.enter(), bulkhead.enter()]).toEqual([true, false]);
  });

  it('does not add capacity to a ConcurrencyLimiter', () => {
    const limiter = new ConcurrencyLimiter();
    limiter.enter();
    limiter.leave(1, 'succeeded');
    limiter.leave(1, 'succeeded');
    expect(limiter.status().inFlight).toBe(0);
  });
});

it("ConcurrencyLimiter counts a timeout as a drop, but not a caller's abort", async () => {
  const drops: boolean[] = [];
  const algorithm = { limit: 1, update: ({ dropped }: { dropped: boolean }) => void drops.push(dropped) };
  const limiter = new ConcurrencyLimiter({ algorithm, minCalls: 1, windowMs: 0 });
  for (const name of ['AbortError', 'TimeoutError']) {
    const controller = new AbortController();
    const task = (): void => {
      controller.abort(new DOMException('over', name));
      controller.signal.throwIfAborted();
    };
    await expect(limiter.run(task, { signal: controller.signal })).rejects.toThrow('over');
  }
  await limiter.run(() => {});
  expect(drops).toEqual([true, false]);
});

it('ConcurrencyLimiter passes independent per-window statistics to its algorithm', () => {
  const samples: unknown[] = [];
  const algorithm = { limit: 9, update: (sample: unknown) => void samples.push(sample) };
  const limiter = new ConcurrencyLimiter({ algorithm, minCalls: 3, windowMs: 0 });
  for (let i = 0; i < 9; i++) limiter.enter();
  for (const ms of [1, 2, 6, 10, 20, 60, 4, 5, 9]) limiter.leave(ms, ms === 10 ? 'dropped' : 'succeeded', 0);
  expect(samples).toEqual([
    { rttMs: 3, inFlight: 9, dropped: false },
    { rttMs: 30, inFlight: 6, dropped: true },
    { rttMs: 6, inFlight: 3, dropped: false },
  ]);
});

it('a Bulkhead frees one per-key slot for each finished call', async () => {
  const bulkhead = new Bulkhead({ maxConcurrent: 9, maxPerKey: 3 });
  for (const key of 'aab') bulkhead.enter(key);
  for (let i = 0; i < 3; i++) await bulkhead.run(() => {}, { key: 'a' });
  expect([...'aabbb'].map((key) => bulkhead.enter(key))).toEqual([true, false, true, true, false]);
});

it('ConcurrencyLimiter resets its peak in-flight count for each window', () => {
  const busy: number[] = [];
  const algorithm: ConcurrencyAlgorithm = { limit: 5, update: ({ inFlight }) => void busy.push(inFlight) };
  const limiter = new ConcurrencyLimiter({ algorithm, minCalls: 1, windowMs: 0 });
  for (let i = 0; i < 3; i++) limiter.enter();
  for (let i = 0; i < 3; i++) limiter.leave(1, 'succeeded');
  expect(busy).toEqual([3, 2, 1]);
});
