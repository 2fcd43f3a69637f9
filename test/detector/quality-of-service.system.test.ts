import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import { exponentialDelay, qualityOfNfdS } from '../../src/entries/detector.ts';
import { budget } from '../support/budget.ts';
import { exponential, exponentialIntegral, midpointSum, continuous, u, uniform } from './naive-quality.ts';
import { expectMatchesTheorem5, relativeError } from './quality-of-service-fixtures.ts';

describe('qualityOfNfdS', () => {
  it('matches the closed form for random exponential delays', async () => {
    const arbitrary = fc.record({
      intervalMs: fc.double({ min: 1, max: 5000, noNaN: true }),
      intervals: fc.double({ min: 0, max: 12, noNaN: true }),
      loss: fc.oneof(fc.constant(0), fc.double({ min: 1e-4, max: 0.99, noNaN: true })),
      scale: fc.double({ min: -5, max: 1, noNaN: true }),
    });
    const property = fc.property(arbitrary, ({ intervalMs, intervals, loss, scale }) => {
      const meanMs = intervalMs * 10 ** scale;
      const any = { intervalMs, shiftMs: intervals * intervalMs, loss, delay: exponential(meanMs) };
      fc.pre(u(0, any) > 1e-200);
      expectMatchesTheorem5(any, exponentialIntegral(any, meanMs), 1e-9);
    });
    await fc.assert(property, { numRuns: budget(12, 500) });
  });

  it('does almost no extra work when `shiftMs` is 1,000 times larger', () => {
    const asked = [1000, 1_000_000].map((shiftMs) => {
      let count = 0;
      const exceeds = (ms: number): number => (count++, Math.exp(-ms / 20));
      const found = qualityOfNfdS({ intervalMs: 1, shiftMs, loss: 0.5, delay: { exceeds } });
      expect(found.mistakeDurationMs).toBeCloseTo(1.43971607629, 9);
      return count;
    });
    expect(asked[1]! / asked[0]!).toBeLessThan(1.1);
  });

  it('matches numerical integration for non-exponential delays', () => {
    const logLogistic = continuous((ms) => (ms <= 0 ? 1 : 1 / (1 + (ms / 30) ** 3)));
    const late = continuous((ms) => 1 / (1 + Math.exp((ms - 437) / 0.05)));
    const twoHumps = continuous((ms) => 0.5 / (1 + Math.exp((ms - 250) / 2)) + 0.5 / (1 + Math.exp((ms - 750) / 2)));
    for (const delay of [logLogistic, uniform(0, 900), uniform(300, 310), late, twoHumps]) {
      for (const shiftMs of budget([250], [0, 250, 1000, 2300])) {
        for (const loss of [0, 0.02]) {
          const any = { intervalMs: 1000, shiftMs, loss, delay };
          if (u(0, any) > 1e-300) expectMatchesTheorem5(any, midpointSum(any, budget(200_000, 400_000)), 1e-6);
        }
      }
    }
  });

  it('matches a Monte Carlo simulation', () => {
    const random = seededRandom(1);
    const [intervalMs, shiftMs, loss, heartbeats] = [100, 130, 0.2, 300_000];
    const arrivals = Array.from({ length: heartbeats + 3 }, (_, i) =>
      random() < loss ? Infinity : i * intervalMs - 60 * Math.log(1 - random()),
    );
    const freshFrom = (i: number): number => Math.min(...arrivals.slice(i, i + 4));
    let mistakes = 0;
    let suspected = 0;
    for (let i = 1; i < heartbeats; i++) {
      const freshness = i * intervalMs + shiftMs;
      const until = Math.min(freshFrom(i), freshness + intervalMs);
      if (until <= freshness) continue;
      suspected += until - freshness;
      if (freshFrom(i - 1) < freshness) mistakes++;
    }
    const found = qualityOfNfdS({ intervalMs, shiftMs, loss, delay: exponentialDelay(60) });
    expect(relativeError((heartbeats * intervalMs) / mistakes, found.mistakeRecurrenceMs)).toBeLessThan(0.02);
    expect(relativeError(suspected / mistakes, found.mistakeDurationMs)).toBeLessThan(0.02);
  });

  it('trades precision for bounded work when thousands of heartbeats can still arrive', () => {
    let count = 0;
    const exceeds = (ms: number): number => (count++, Math.exp(-ms / 10_000));
    const found = qualityOfNfdS({ intervalMs: 1, shiftMs: 10_000, loss: 0, delay: { exceeds } });
    const rate = 10_001 / 10_000; // each of the 10,001 heartbeats contributes a factor of exp(-x / 10,000)
    const expected = -Math.expm1(-rate) / rate / -Math.expm1(-10_001 / 10_000);
    expect(relativeError(found.mistakeDurationMs, expected)).toBeLessThan(1e-6);
    expect(count).toBeLessThan(10_000 * 500);
  });
});
