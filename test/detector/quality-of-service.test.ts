import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import { empiricalDelay, exponentialDelay, qualityOfNfdE, qualityOfNfdS } from '../../src/entries/detector.ts';
import { budget } from '../support/budget.ts';
import { catchWarnings } from '../support/warnings.ts';
import {
  distributionsWith,
  discrete,
  exponential,
  exponentialIntegral,
  qZero,
  steppedIntegral,
  theorem5,
  uniform,
  type Setting,
} from './naive-quality.ts';
import { expectMatchesTheorem5, relativeError } from './quality-of-service-fixtures.ts';

describe('qualityOfNfdS', () => {
  // Interval 1 s, loss 1 %, exponential delays of 20 ms on average.
  const table = [
    [1.1, '60.592', '0.56593'],
    [1.25, '100.973', '0.77982'],
    [1.5, '101.010', '0.53010'],
    [2, '101.010', '0.03010'],
    [2.25, '10097.3', '0.77982'],
    [2.5, '10101.0', '0.53010'],
    [3.25, '1009728', '0.77982'],
    [3.5, '1010101', '0.53010'],
  ] as const;
  const setting = (detectionTime: number): Setting => {
    const shiftMs = Math.round(1000 * detectionTime) - 1000;
    return { intervalMs: 1000, shiftMs, loss: 0.01, delay: exponential(20) };
  };

  it.each(table)(
    'matches the paper: detection within %d s gives a false positive every %s s, lasting %s s',
    (detection, recurrence, duration) => {
      const found = qualityOfNfdS({ ...setting(detection), delay: exponentialDelay(20) });
      const digits = (of: string): number => of.split('.')[1]?.length ?? 0;
      expect(found.detectionTimeMs).toBeCloseTo(1000 * detection, 9);
      expect((found.mistakeRecurrenceMs / 1000).toFixed(digits(recurrence))).toBe(recurrence);
      expect((found.mistakeDurationMs / 1000).toFixed(digits(duration))).toBe(duration);
    },
  );

  it.each(table)('matches the closed form at a detection time of %d s', (detection) => {
    expectMatchesTheorem5(setting(detection), exponentialIntegral(setting(detection), 20), 1e-10);
  });

  it('is exact for discrete delays, even when a step falls on a freshness point', () => {
    // Loss is 0.1; otherwise the delay is 100 ms or 700 ms. At a freshness point, heartbeat i was sent 600 ms ago and
    // the next 100 ms ago. Each is missing with probability 0.1 + 0.9 x 0.4. After another 100 ms, heartbeat i is
    // missing only if lost.
    const delay = discrete([
      [100, 0.6],
      [700, 0.4],
    ]);
    const any = { intervalMs: 500, shiftMs: 600, loss: 0.1, delay };
    const found = qualityOfNfdS(any);
    expect(found.mistakeRecurrenceMs).toBeCloseTo(500 / (0.9 * 0.46 * 0.46), 9);
    expect(found.mistakeDurationMs).toBeCloseTo((100 * 0.46 * 0.46 + 400 * 0.1 * 0.46) / (0.9 * 0.46 * 0.46), 9);
    // A heartbeat whose delay equals the detection time counts as late.
    expect(qualityOfNfdS({ ...any, shiftMs: 200 }).mistakeRecurrenceMs).toBeCloseTo(500 / (0.9 * 0.6 * 0.46), 9);
  });

  it('counts a zero-delay heartbeat sent at the freshness point as arrived', () => {
    const delay = discrete([
      [0, 0.75],
      [300, 0.25],
    ]);
    // The heartbeat that was sent at the freshness point has arrived unless it is lost or late.
    const any = { intervalMs: 100, shiftMs: 200, loss: 0.2, delay };
    const found = qualityOfNfdS(any);
    expect(found.mistakeRecurrenceMs).toBeCloseTo(100 / (0.8 * 0.75 * 0.4 ** 3), 9);
    expect(found.mistakeDurationMs).toBeCloseTo(100 / (0.8 * 0.75), 9);
  });

  it('treats empirical samples as a discrete distribution', () => {
    const samples = [700, 100, 100, 700, 100];
    const few = { intervalMs: 500, shiftMs: 600, loss: 0.1, delay: empiricalDelay(samples) };
    expect(qualityOfNfdS(few).mistakeRecurrenceMs).toBeCloseTo(500 / (0.9 * 0.46 * 0.46), 9);

    const random = seededRandom(3);
    const many = Array.from({ length: 300 }, () => -300 * Math.log(1 - random()));
    const delay = discrete(many.map((ms) => [ms, 1 / many.length]));
    const any = { intervalMs: 1000, shiftMs: 1250, loss: 0.05, delay };
    const expected = theorem5(any, steppedIntegral(any)).duration;
    let asked = 0;
    const { exceeds, breaks } = empiricalDelay(many);
    const counted = (ms: number): number => {
      asked++;
      return exceeds(ms);
    };
    const found = qualityOfNfdS({ ...any, delay: { exceeds: counted, breaks: breaks! } });
    expect(relativeError(found.mistakeDurationMs, expected)).toBeLessThan(1e-11);
    expect(asked).toBeLessThan(2000); // evaluated at both ends of each segment, for each heartbeat in flight
    const silent = qualityOfNfdS({ ...any, delay: { exceeds } });
    expect(relativeError(silent.mistakeDurationMs, expected)).toBeLessThan(1e-6);
  });

  it('returns metrics that satisfy the identities in the paper', () => {
    const found = qualityOfNfdS(setting(1.25));
    expect(relativeError(found.mistakesPerSecond, 1000 / found.mistakeRecurrenceMs)).toBeLessThan(1e-12);
    expect(relativeError(found.goodPeriodMs, found.mistakeRecurrenceMs - found.mistakeDurationMs)).toBeLessThan(1e-12);
    expect(relativeError(found.queryAccuracy, found.goodPeriodMs / found.mistakeRecurrenceMs)).toBeLessThan(1e-12);
  });

  it('reports no false positives when messages are never late or lost', () => {
    const delay = uniform(0, 100);
    const found = qualityOfNfdS({ intervalMs: 50, shiftMs: 100, loss: 0, delay });
    const none = { mistakesPerSecond: 0, goodPeriodMs: Infinity, queryAccuracy: 1, detectionTimeMs: 150 };
    expect(found).toEqual({ mistakeRecurrenceMs: Infinity, mistakeDurationMs: 0, ...none });
  });

  it.each([
    ['all messages are lost', 1, 0],
    ['no message arrives in time', 0.1, 200],
  ])('reports a permanent false suspicion when %s', (_, loss, ms) => {
    const found = qualityOfNfdS({ intervalMs: 100, shiftMs: 100, loss, delay: discrete([[ms, 1]]) });
    const always = { mistakesPerSecond: 0, goodPeriodMs: 0, queryAccuracy: 0, detectionTimeMs: 200 };
    expect(found).toEqual({ mistakeRecurrenceMs: Infinity, mistakeDurationMs: Infinity, ...always });
  });

  it('works with a `shiftMs` of 0', () => {
    const any = { intervalMs: 100, shiftMs: 0, loss: 0.25, delay: exponential(10) };
    expectMatchesTheorem5(any, 0.25 * 100 + 0.75 * 10 * (1 - Math.exp(-10)), 1e-10);
    expect(qZero(any)).toBeCloseTo(0.75, 4);
  });

  it('still computes the false positive duration when the recurrence time overflows', () => {
    const any = { intervalMs: 1000, loss: 0.01, delay: exponentialDelay(20) };
    const found = qualityOfNfdS({ ...any, shiftMs: 400_250 });
    expect(found.mistakeRecurrenceMs).toBe(Infinity);
    expect(found.queryAccuracy).toBe(1);
    const same = qualityOfNfdS({ ...any, shiftMs: 20_250 }); // loss to the power of 22 does not underflow
    expect(same.mistakeRecurrenceMs).toBeLessThan(Infinity);
    expect(relativeError(found.mistakeDurationMs, same.mistakeDurationMs)).toBeLessThan(1e-9);
  });

  it('rejects out-of-range options and invalid delay distributions', () => {
    const any = { intervalMs: 100, shiftMs: 100, loss: 0.1, delay: exponentialDelay(10) };
    expect(() => qualityOfNfdS({ ...any, intervalMs: 0 })).toThrow('intervalMs is 0');
    expect(() => qualityOfNfdS({ ...any, shiftMs: -1 })).toThrow('shiftMs is -1');
    expect(() => qualityOfNfdS({ ...any, shiftMs: 100_000_001 })).toThrow('from 0 to 100000000');
    expect(() => qualityOfNfdS({ ...any, loss: 1.1 })).toThrow('loss is 1.1; it must be a number from 0 to 1');
    expect(() => qualityOfNfdS({ ...any, delay: { exceeds: (ms) => ms } })).toThrow('is 199.9');
    expect(() => qualityOfNfdS({ ...any, delay: { exceeds: (ms) => 1 - Math.exp(-ms) } })).toThrow(
      'at most delay.exceeds(0), which is 0',
    );
    expect(() => qualityOfNfdS({ ...any, delay: { meanMs: -1, varianceMs2: 1 } })).toThrow('delay.meanMs is -1');
    expect(() => exponentialDelay(0)).toThrow('meanMs is 0');
    expect(() => empiricalDelay([])).toThrow('samples is an array; it must be at least one delay');
    expect(() => empiricalDelay([1, -1])).toThrow('sample is -1');
  });
});

describe('quality bounds from mean and variance', () => {
  it('the bounds hold for different distributions with the same mean and variance', async () => {
    const arbitrary = fc.record({
      intervalMs: fc.double({ min: 5, max: 500, noNaN: true }),
      intervals: fc.double({ min: 0, max: 5, noNaN: true }),
      loss: fc.double({ min: 0, max: 0.9, noNaN: true }),
      meanMs: fc.double({ min: 1, max: 300, noNaN: true }),
      spread: fc.double({ min: 0.01, max: 2, noNaN: true }),
    });
    const property = fc.property(arbitrary, ({ intervalMs, intervals, loss, meanMs, spread }) => {
      const shiftMs = intervalMs * intervals;
      const deviationMs = meanMs * spread;
      const bound = qualityOfNfdS({ intervalMs, shiftMs, loss, delay: { meanMs, varianceMs2: deviationMs ** 2 } });
      for (const delay of distributionsWith(meanMs, deviationMs)) {
        const found = qualityOfNfdS({ intervalMs, shiftMs, loss, delay });
        expect(found.detectionTimeMs).toBe(bound.detectionTimeMs);
        expect(found.mistakeRecurrenceMs).toBeGreaterThanOrEqual(bound.mistakeRecurrenceMs * (1 - 1e-9));
        expect(found.mistakeDurationMs).toBeLessThanOrEqual(bound.mistakeDurationMs * (1 + 1e-9));
        expect(found.queryAccuracy).toBeGreaterThanOrEqual(bound.queryAccuracy - 1e-9);
        expect(found.goodPeriodMs).toBeGreaterThanOrEqual(bound.goodPeriodMs * (1 - 1e-9));
        expect(found.mistakesPerSecond).toBeLessThanOrEqual(bound.mistakesPerSecond * (1 + 1e-9));
      }
    });
    await fc.assert(property, { numRuns: budget(15, 300) });
  });

  it('NFD-E has the same bounds as NFD-S with delays measured from their mean', () => {
    const [intervalMs, loss, varianceMs2] = [1000, 0.01, 400];
    const { detectionBeyondDelayMs, ...ofE } = qualityOfNfdE({
      intervalMs,
      marginMs: 1480,
      loss,
      delay: { varianceMs2 },
    });
    const delay = { meanMs: 20, varianceMs2 };
    const { detectionTimeMs, ...ofS } = qualityOfNfdS({ intervalMs, shiftMs: 1500, loss, delay });
    expect([detectionBeyondDelayMs, detectionTimeMs]).toEqual([2480, 2500]);
    expect(ofE).toEqual(ofS);
  });

  it('the bounds are trivial when the mean delay exceeds the detection time', () => {
    const found = qualityOfNfdS({ intervalMs: 10, shiftMs: 10, loss: 0, delay: { meanMs: 30, varianceMs2: 1 } });
    expect(found).toMatchObject({
      mistakeRecurrenceMs: 10,
      mistakeDurationMs: Infinity,
      queryAccuracy: 0,
      goodPeriodMs: 0,
    });
  });

  it('a NaN mean, variance or margin is rejected', () => {
    catchWarnings();
    const any = { intervalMs: 100, marginMs: 100, loss: 0.1, delay: { varianceMs2: NaN } };
    expect(() => qualityOfNfdE(any)).toThrow(
      'delay.varianceMs2 is NaN; it must be a number from 0; LinkStatistics needs two heartbeats',
    );
    expect(() => qualityOfNfdE({ ...any, marginMs: NaN })).toThrow('marginMs is NaN');
    const moments = { meanMs: NaN, varianceMs2: 1 };
    expect(() => qualityOfNfdS({ ...any, shiftMs: 1, delay: moments })).toThrow('only with synchronisedClocks');
  });
});
