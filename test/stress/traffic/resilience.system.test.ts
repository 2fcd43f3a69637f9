import { describe, expect, it } from 'vitest';
import { budget } from '../../support/budget.ts';
import { CALL_DURATIONS, FAULTS, type Fault } from './harness.ts';
import { LIMITS, outage, overload, POLICIES, regionOutage, Scenario } from './resilience-scenarios.ts';

const faults = budget<readonly Fault[]>(['hangs'], FAULTS);

describe.each(CALL_DURATIONS)('with calls of %i ms', (latencyMs) => {
  const rates = latencyMs > 1000 ? [0.05, 0.3] : [0.3, budget(3, 20)];

  describe.each(Object.entries(POLICIES))('%s', (name, create) => {
    it('completes more than 97 % of calls with ten calls in flight', async () => {
      const scenario = new Scenario(create, { latencyMs });
      expect(await scenario.usefulShare(10_000 / latencyMs, budget(20, 500) * latencyMs)).toBeGreaterThan(0.97);
    });

    describe.each(rates)('at %d calls a second', (perSecond) => {
      it.each(faults)('bounds its attempts and recovers from the fault "%s"', async (fault) => {
        const { attemptsPerCall, after } = await outage(create, latencyMs, perSecond, fault);
        expect(attemptsPerCall).toBeLessThanOrEqual(name === 'Retry with a small budget' ? 1.4 + 0.2 / perSecond : 3);
        expect(after).toBeGreaterThan(0.9);
      });
    });
  });

  describe.each(Object.entries(LIMITS))('%s', (_, create) => {
    it.each([2, 10])("keeps goodput above 70 % when the load is %i times the server's capacity", async (factor) => {
      expect(await overload(create, latencyMs, factor, factor * budget(200, 4000))).toBeGreaterThan(0.7);
    });
  });

  describe.each([0.2, budget(3, 20)])('Failover at %d calls a second', (perSecond) => {
    it.each(FAULTS)('uses the standby only during the fault "%s"', async (fault) => {
      const { during, activeAfter } = await regionOutage(latencyMs, perSecond, fault);
      expect(during).toBeGreaterThan(0.8);
      expect(activeAfter).toEqual(['eu']);
    });
  });
});

describe.each(['gradient2', 'vegas'] as const)('%s with 80 calls in flight', (name) => {
  describe.each(budget([1000], [100, 1000, 30_000]))('with a latency of %i ms', (latencyMs) => {
    const [perSecond, phaseMs] = [80_000 / latencyMs, 40 * Math.max(1000, latencyMs)];

    it.each([0, 0.01])(
      'converges to a limit that lets over 90 % of calls succeed at an error rate of %d',
      async (errorRate) => {
        const scenario = new Scenario(LIMITS[name], { latencyMs, jitter: 0.2 });
        scenario.errorRate = errorRate;
        await scenario.offer(perSecond, phaseMs);
        expect(await scenario.usefulShare(perSecond, phaseMs / 4)).toBeGreaterThan(0.9);
      },
    );

    it.each(budget<readonly Fault[]>(['fails'], FAULTS))('restores its limit after the fault "%s"', async (fault) => {
      const scenario = new Scenario(LIMITS[name], { latencyMs, jitter: 0.2 });
      await scenario.offer(perSecond, phaseMs / 2);
      await scenario.offer(perSecond, phaseMs / 2, fault);
      await scenario.offer(perSecond, phaseMs);
      expect(await scenario.usefulShare(perSecond, phaseMs / 4)).toBeGreaterThan(0.9);
    });
  });
});
