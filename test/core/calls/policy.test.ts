import { describe, expect, it, vi } from 'vitest';
import {
  AdaptiveThrottle,
  Bulkhead,
  CircuitBreaker,
  ConcurrencyLimiter,
  Degradation,
  Failover,
  Fallback,
  RateLimiter,
  RequestScheduler,
  Retry,
  type Policy,
} from 'quorate/resilience';

const policies: Record<string, () => Policy> = {
  AdaptiveThrottle: () => new AdaptiveThrottle(),
  Bulkhead: () => new Bulkhead({ maxConcurrent: 1 }),
  CircuitBreaker: () => new CircuitBreaker(),
  ConcurrencyLimiter: () => new ConcurrencyLimiter(),
  Degradation: () => new Degradation({ levels: [1], features: { k: { offFrom: 1 } } }),
  Failover: () => ({
    run: (task, options) => new Failover({ targets: ['a'] }).run((_, signal) => task(signal), options),
  }),
  Fallback: () => new Fallback({ use: () => 0 }),
  RateLimiter: () => new RateLimiter({ limit: 3, windowMs: 900 }),
  RequestScheduler: () => new RequestScheduler({ maxConcurrent: 1 }),
  Retry: () => new Retry(),
};

it.each(Object.entries(policies))("%s passes the caller's signal to the task", async (_, make) => {
  const { signal } = new AbortController();
  expect(await make().run((given) => given, { signal, key: 'k' })).toBe(signal);
});

describe("a Fallback's `use` function", () => {
  const error = new Error('down');

  it('gets the error and the signal', async () => {
    const { signal } = new AbortController();
    const use = vi.fn();
    await new Fallback({ use }).run(() => Promise.reject(error), { signal });
    expect(use).toHaveBeenCalledWith(error, signal);
  });

  it('releases its concurrency slot when it fails', async () => {
    const fallback = new Fallback({ use: () => Promise.reject(new Error('none')), maxConcurrent: 1 });
    for (let i = 0; i < 3; i++) await expect(fallback.run(() => Promise.reject(error))).rejects.toThrow('none');
  });
});
