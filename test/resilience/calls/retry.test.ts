import { describe, expect, it } from 'vitest';
import { OverloadedError, TimeoutError } from 'quorate/core';
import { RateLimiter, Retry, RetryBudget, type RetryOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

/** Runs a task that throws these errors, one after the other; returns when it was called, and how it ended. */
async function attempts(errors: readonly Error[], options: RetryOptions = {}): Promise<[number[], unknown]> {
  const clock = new VirtualClock();
  const times: number[] = [];
  const call = new Retry({ random: () => 0.5, clock, ...options }).run(() => {
    times.push(clock.now());
    const error = errors[times.length - 1];
    return error === undefined ? 'done' : Promise.reject(error);
  });
  const ended = call.catch((error: unknown) => error);
  await clock.run(60_000);
  return [times, await ended];
}

describe('Retry', () => {
  const failed = new OverloadedError('it', 1);
  const unknown = new TimeoutError('it', 1);

  it('runs a task again when nothing has happened, and waits for twice as long each time', async () => {
    expect(await attempts([failed, failed])).toEqual([[0, 75, 225], 'done']);
    expect(await attempts([failed, failed, failed])).toEqual([[0, 75, 225], failed]);
  });

  it('does not repeat what may have happened, unless that does no harm', async () => {
    expect(await attempts([unknown])).toEqual([[0], unknown]);
    expect(await attempts([unknown], { idempotent: true })).toEqual([[0, 75], 'done']);
    expect(await attempts([unknown], { wasNotDone: (error) => error === unknown })).toEqual([[0, 75], 'done']);
    expect(await attempts([failed], { isRetryable: () => false })).toEqual([[0], failed]);
  });

  it('makes no more retries than the budget allows', async () => {
    const budget = new RetryBudget({ minPerSecond: 0.1, ratio: 0, now: () => 0 });
    expect(await attempts([failed, failed], { budget })).toEqual([[0, 75], failed]);
  });

  it('waits for as long as a limit inside says, and gives up at once when that is too long', async () => {
    const clock = new VirtualClock();
    const retry = new Retry({ random: () => 0, clock });
    for (const [windowMs, result] of [
      [1500, 'done at 1550'],
      [3000, 'there are too many calls; try again after 3000 ms'],
    ] as const) {
      const limiter = new RateLimiter({ limit: 1, windowMs, clock });
      const begunAt = clock.now();
      limiter.allow();
      const call = retry.run(() => limiter.run(() => `done at ${clock.now() - begunAt}`));
      const ended = call.catch((error: Error) => error.message);
      await clock.run(10_000);
      expect(await ended).toBe(result);
    }
    expect(retry.status()).toMatchObject({ retries: 1 });
  });

  it('ends for the signal while it waits', async () => {
    const controller = new AbortController();
    const retry = new Retry({ clock: new VirtualClock() });
    const call = retry.run(() => Promise.reject(failed), { signal: controller.signal });
    await Promise.resolve();
    controller.abort(new Error('enough'));
    await expect(call).rejects.toThrow('enough');
  });
});
