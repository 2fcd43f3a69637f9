import { describe, expect, it } from 'vitest';
import {
  AdaptiveThrottle,
  Bulkhead,
  CircuitBreaker,
  Fallback,
  LeakyQueue,
  RateLimiter,
  RequestScheduler,
  Retry,
  TimeLimit,
  wrap,
  type Policy,
} from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { catchWarnings } from '../../support/warnings.ts';

const clock = new VirtualClock();
const fallback = new Fallback({ use: () => 'stored' });
const total = new TimeLimit({ timeoutMs: 1000, scope: 'total', clock });
const retry = new Retry({ idempotent: true, backoffMs: 0, clock });
const throttle = new AdaptiveThrottle({ clock, random: () => 0.99 }); // never throttles
const breaker = new CircuitBreaker({ clock });
const limiter = new RateLimiter({ limit: 100, windowMs: 1000, clock });
const attempt = new TimeLimit({ timeoutMs: 100, clock });
const bulkhead = new Bulkhead({ maxConcurrent: 10 });
const all = [fallback, total, retry, throttle, breaker, limiter, attempt, bulkhead];

describe('wrap', () => {
  it('runs a task through all policies, passing along the call options', async () => {
    const seen: unknown[] = [];
    const own: Policy = {
      run: async (task, options) => {
        seen.push([options?.key, options?.priority]);
        return await task(options?.signal);
      },
    };
    expect(await wrap(...all, own).run(() => 'done', { key: 'a', priority: 3 })).toBe('done');
    expect(seen).toEqual([['a', 3]]);
    let calls = 0;
    const fail = (): Promise<string> => Promise.reject(new Error(`${++calls}`));
    expect(await wrap(...all).run(fail)).toBe('stored');
    expect(calls).toBe(3);
  });

  it('aborts the task when an outer time limit expires', async () => {
    const seen: string[] = [];
    const call = wrap(total, bulkhead).run((signal) => {
      signal.addEventListener('abort', () => seen.push('aborted'));
      return new Promise(() => {});
    });
    const ended = call.catch((error: Error) => seen.push(error.message));
    await clock.run(1000);
    await ended;
    expect(seen).toEqual(['aborted', 'the call had no answer within 1000 ms']);
  });

  it('reports the status of each policy, flattening nested wraps', () => {
    const parts = wrap(retry, wrap(breaker, bulkhead)).status();
    expect(parts.map(({ kind }) => kind)).toEqual(['retry', 'breaker', 'concurrency-limit']);
    expect(parts[1]!.status).toMatchObject({ state: 'closed' });
  });

  it('accepts any two policies in the documented order, and rejects unsafe reversed orders', () => {
    const mayWrap = new Map<Policy, Policy[]>([
      [breaker, [total, retry, throttle]],
      [bulkhead, [total, retry, throttle, breaker, limiter, attempt]],
    ]);
    for (const [i, outer] of all.entries())
      for (const inner of all.slice(i + 1)) {
        expect(() => wrap(outer, inner)).not.toThrow();
        if (mayWrap.get(inner)?.includes(outer)) expect(() => wrap(inner, outer)).not.toThrow();
        else expect(() => wrap(inner, outer)).toThrow('cannot be inside');
      }
  });

  it.each([
    ['a fallback inside a breaker', [breaker, fallback], 'wrap(fallback, breaker)', 'hide failures'],
    ['a fallback inside a retry', [retry, fallback], 'wrap(fallback, retry)', 'hide failures'],
    ['a retry outside of a total time limit', [retry, total], 'wrap(total time limit, retry)', 'for each attempt'],
    ['two retries with a breaker between', [retry, breaker, retry], 'wrap(retry, breaker)', 'multiplies'],
    [
      'a time limit for each attempt outside of a retry',
      [attempt, retry],
      'wrap(retry, attempt time limit)',
      "use scope: 'total'",
    ],
    ['a retry in a retry', [retry, wrap(retry)], 'wrap(retry)', 'multiplies the attempts'],
  ])('refuses %s, and names the right order', (_, policies, order, reason) => {
    expect(() => wrap(...policies)).toThrow(expect.objectContaining({ code: 'policy-order' }));
    expect(() => wrap(...policies)).toThrow(`the right order is ${order}`);
    expect(() => wrap(...policies)).toThrow(reason);
  });

  it.each(all.map((policy: Policy) => [policy.kind, policy] as const))(
    'does not start the task if the signal is already aborted: %s',
    async (_, policy) => {
      await expect(policy.run(() => 1, { signal: AbortSignal.abort('gone') })).rejects.toBe('gone');
    },
  );
});

describe('the options of a call', () => {
  it('passes `timeoutMs` through to a scheduler, and warns if no policy supports it', async () => {
    const [warnings, clock] = [catchWarnings(), new VirtualClock()];
    const scheduler = new RequestScheduler({ maxConcurrent: 1, clock });
    await scheduler.acquire();
    const options = { key: 'a', priority: 1, timeoutMs: 7 };
    const ended = wrap(new CircuitBreaker(), scheduler)
      .run(() => 1, options)
      .catch(String);
    await clock.run(7);
    expect([await ended, warnings]).toEqual([expect.stringContaining('within 7 ms'), []]);
    await wrap(new CircuitBreaker()).run(() => 1, options);
    expect(warnings).toMatchObject([{ message: expect.stringContaining('timeoutMs is not an option of run') }]);
  });
});

it("`wrap` types the task's signal as non-optional if the policies include a TimeLimit", async () => {
  const policy = wrap(retry, wrap(breaker, attempt));
  expect(await policy.run((signal) => ({ signal }) satisfies RequestInit)).toHaveProperty('signal.aborted', false);
  // @ts-expect-error without a time limit, the signal may be undefined
  await wrap(breaker).run((signal) => ({ signal }) satisfies RequestInit);
});

it('a concurrency limit around a LeakyQueue keeps the pace after a stall', async () => {
  const clock = new VirtualClock();
  const policy = wrap(
    new RequestScheduler({ maxConcurrent: 10, queueTimeoutMs: 60_000, targetDelayMs: 60_000, clock }),
    new LeakyQueue({ limit: 20, windowMs: 1000, maxWaitMs: 1000, clock }),
  );
  const starts: number[] = [];
  const call = () => {
    starts.push(clock.now());
    return new Promise<void>((resolve) => clock.after(Math.max(20, 3000 - clock.now()), resolve));
  };
  await Promise.all([...Array.from({ length: 80 }, () => policy.run(call)), clock.run(60_000)]);
  expect(Math.min(...starts.slice(1).map((at, i) => at - starts[i]!))).toBe(50);
});

it('calls in a Retry outlast the probe of a breaker', async () => {
  const clock = new VirtualClock();
  const breaker = new CircuitBreaker({ clock, windowCalls: 4, openMs: 1000 });
  const policy = wrap(new Retry({ clock, maxAttempts: 10 }), breaker);
  for (let i = 0; i < 4; i++) await breaker.run(() => Promise.reject(new Error('down'))).catch(() => {});
  const call = () => new Promise<void>((resolve) => clock.after(200, resolve));
  await Promise.all([...Array.from({ length: 20 }, () => policy.run(call)), clock.run(60_000)]);
  breaker.force('open');
  await expect(breaker.run(call)).rejects.toThrow(/^the circuit breaker is open$/);
});
