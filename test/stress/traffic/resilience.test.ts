import { describe, expect, it } from 'vitest';
import { AdaptiveThrottle, ConcurrencyLimiter } from 'quorate/resilience';
import { CALL_DURATIONS } from './harness.ts';
import { LIMITS, outage, overload, POLICIES, regionOutage, Scenario } from './resilience-scenarios.ts';

it.each(Object.entries(POLICIES))('%s lets 30-second calls succeed before and after an outage', async (_, create) => {
  const { before, after } = await outage(create, 30_000, 0.3, 'fails');
  expect(before).toBeGreaterThan(0.95);
  expect(after).toBeGreaterThan(0.95);
});

it.each(Object.entries(LIMITS))(
  "%s keeps goodput above 70 % when the load is twice the server's capacity",
  async (_, create) => {
    expect(await overload(create, 100, 2, 600)).toBeGreaterThan(0.7);
  },
);

it.each(CALL_DURATIONS)(
  'Failover switches away from a dead target and fails back, with infrequent calls of %i ms',
  async (latencyMs) => {
    const { during, activeAfter } = await regionOutage(latencyMs, 0.5, 'refuses');
    expect(during).toBeGreaterThan(0.8);
    expect(activeAfter).toEqual(['eu']);
  },
);

it('AdaptiveThrottle passes all calls 130 s after a long outage', async () => {
  const scenario = new Scenario(({ clock }) => new AdaptiveThrottle({ clock }), { latencyMs: 100 });
  await scenario.offer(10, 180_000, 'fails');
  expect(scenario.server.received).toBeLessThan(15);
  await scenario.offer(10, 130_000);
  expect(await scenario.usefulShare(10, 10_000)).toBe(1);
});

it('Retry with a small budget lets a server with slow calls work off its backlog', async () => {
  const scenario = new Scenario(POLICIES['Retry with a small budget'], { latencyMs: 10_000, workers: 20 });
  await scenario.offer(1, 60_000, 'slow');
  await scenario.offer(1, 1_200_000);
  expect(await scenario.usefulShare(1, 100_000)).toBeGreaterThan(0.95);
});

it('RequestScheduler queues calls of 30 s at 60 % load without shedding them', async () => {
  const scenario = new Scenario(LIMITS.RequestScheduler, { latencyMs: 30_000, workers: 4 });
  expect(await scenario.usefulShare(0.08, 5_000_000)).toBeGreaterThan(0.99);
});

it('ConcurrencyLimiter keeps the queue short in a lasting overload without timeouts', async () => {
  const scenario = new Scenario(({ clock }) => new ConcurrencyLimiter({ clock }), { latencyMs: 1000, workers: 10 });
  await scenario.offer(20, 400_000);
  expect(2 * (await scenario.usefulShare(20, 30_000))).toBeGreaterThan(0.7);
});

describe.each(['gradient2', 'vegas'] as const)('%s', (name) => {
  it('admits 50 concurrent calls within 15 round trips', async () => {
    const scenario = new Scenario(LIMITS[name], { latencyMs: 1000, jitter: 0.3 });
    await scenario.offer(50, 15_000);
    expect(await scenario.usefulShare(50, 5000)).toBeGreaterThan(0.9);
  });
});
