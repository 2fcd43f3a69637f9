import { describe, expect, it } from 'vitest';
import { OverloadedError, TimeoutError } from 'quorate/core';
import { RateLimiter, RefusedError, Retry, RetryBudget, TimeLimit, wrap, type RetryOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

/** Retries a task that throws the given errors in turn. Returns the attempt times and the final result or error. */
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

  it('retries a task that had no effect, with exponential backoff', async () => {
    expect(await attempts([failed, failed])).toEqual([[0, 75, 225], 'done']);
    expect(await attempts([failed, failed, failed])).toEqual([[0, 75, 225], failed]);
  });

  it('retries an unknown outcome only with `idempotent` or `wasNotDone`', async () => {
    expect(await attempts([unknown])).toEqual([[0], unknown]);
    expect(await attempts([unknown], { idempotent: true })).toEqual([[0, 75], 'done']);
    expect(await attempts([unknown], { wasNotDone: (error) => error === unknown })).toEqual([[0, 75], 'done']);
    expect(await attempts([failed], { isRetryable: () => false })).toEqual([[0], failed]);
  });

  it('makes no more retries than the budget allows', async () => {
    const budget = new RetryBudget({ minPerSecond: 0.1, ratio: 0, now: () => 0 });
    expect(await attempts([failed, failed], { budget })).toEqual([[0, 75], failed]);
  });

  it("waits for an inner limiter's `retryAfterMs`, and gives up if it is too long", async () => {
    const clock = new VirtualClock();
    const retry = new Retry({ random: () => 0, clock });
    for (const [windowMs, result] of [
      [1500, 'done at 1550'],
      [3000, 'the rate limit was exceeded; try again after 3000 ms'],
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

  it('rejects when the signal aborts during the backoff', async () => {
    const controller = new AbortController();
    const retry = new Retry({ clock: new VirtualClock() });
    const call = retry.run(() => Promise.reject(failed), { signal: controller.signal });
    await Promise.resolve();
    controller.abort(new Error('enough'));
    await expect(call).rejects.toThrow('enough');
  });
});

describe('Retry after several attempts', () => {
  const [failed, unknown] = [new OverloadedError('it', 1), new TimeoutError('it', 1)];

  it('stops at the first attempt with an unknown outcome', async () => {
    expect(await attempts([failed, unknown, failed], { maxAttempts: 5 })).toEqual([[0, 75], unknown]);
  });

  it('caps the backoff at `maxBackoffMs`', async () => {
    const [times] = await attempts(Array<Error>(9).fill(failed), { maxAttempts: 10, maxBackoffMs: 400 });
    expect(times.slice(1).map((at, i) => at - times[i]!)).toEqual([75, 150, ...Array<number>(7).fill(300)]);
  });

  it("includes the last attempt's error in an outer TimeLimit's timeout message", async () => {
    const clock = new VirtualClock();
    const policy = wrap(
      new TimeLimit({ timeoutMs: 120, scope: 'total', clock }),
      new Retry({ idempotent: true, clock }),
    );
    let count = 0;
    const ended = policy.run(() => Promise.reject(new Error(`attempt ${++count}`))).catch(String);
    await clock.run(1000);
    expect(await ended).toContain('within 120 ms; the last error was: attempt 2');
    expect(count).toBe(2);
  });
});

it("Retry does not retry an `unknown` outcome even if the error's cause had no effect", async () => {
  const error = Object.assign(new TimeoutError('it', 1), { cause: new OverloadedError('a part of it', 1) });
  expect(await attempts([error])).toEqual([[0], error]);
});

it.each([
  [504, false, 2],
  [505, false, 0],
  [504, true, 0],
])('for a Response with status %i (caller aborted: %s), Retry makes %i retries', async (status, aborts, retries) => {
  const caller = new AbortController();
  const retry = new Retry({ idempotent: true, backoffMs: 0, clock: new VirtualClock() });
  const task = (): Response => {
    if (aborts) caller.abort();
    return new Response(null, { status });
  };
  await retry.run(task, { signal: caller.signal });
  expect(retry.status().retries).toBe(retries);
});

it('Retry passes the error, attempt number and backoff to `onRetry`', async () => {
  const [error, calls] = [new OverloadedError('it', 1), [] as unknown[]];
  await attempts([error, error, error], { onRetry: (...retry) => calls.push(...retry) });
  expect(calls).toEqual([error, 1, 75, error, 2, 150]);
});

it('Retry with `maxAttempts: Infinity` stops when the budget is exhausted, and counts the refusal', async () => {
  const budget = new RetryBudget({ minPerSecond: 5, now: () => 0 });
  const retry = new Retry({ maxAttempts: Infinity, backoffMs: 0, budget });
  await expect(retry.run(() => Promise.reject(new OverloadedError('it', 1)))).rejects.toThrow(OverloadedError);
  expect(retry.status()).toEqual({ retries: 50, refused: 1, budget: 0 });
});

it('Retry gives up if a wrapped refusal of a policy asks for a longer wait than `maxBackoffMs`', async () => {
  const error = new Error('wrapped', { cause: new RefusedError('rate-limited', 'too many calls', 5000) });
  expect(await attempts([error], { maxBackoffMs: 1000 })).toEqual([[0], error]);
});

it('a Retry without a budget makes all attempts of each call in a batch', async () => {
  const retry = new Retry({ idempotent: true, backoffMs: 0 });
  const failTwice = (count = 0) => retry.run(() => (++count < 3 ? Promise.reject(new Error('reset')) : count));
  expect(await Promise.all(Array.from({ length: 500 }, () => failTwice()))).toEqual(Array(500).fill(3));
  expect(retry.status()).toEqual({ retries: 1000, refused: 0, budget: Infinity });
});

it('a total timeout ends endless retries that have no backoff', async () => {
  const policy = wrap(
    new TimeLimit({ timeoutMs: 5, scope: 'total' }),
    new Retry({ idempotent: true, maxAttempts: Infinity, backoffMs: 0 }),
  );
  await expect(policy.run(() => Promise.reject(new Error('down')))).rejects.toThrow(TimeoutError);
});
