import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isQuorateError } from '../../src/entries/core.ts';
import {
  configureNfdE,
  configureNfdS,
  empiricalDelay,
  qualityOfNfdE,
  qualityOfNfdS,
  type NfdSRequirements,
} from '../../src/entries/detector.ts';
import { budget } from '../support/budget.ts';
import { catchWarnings } from '../support/warnings.ts';
import { configureError, requirements } from './configure-fixtures.ts';
import { distributionsWith, exponential, continuous, uniform, type Delay } from './naive-quality.ts';

/** The function f from section 4 of Chen et al., computed from its definition. */
function knownRecurrence(intervalMs: number, { detectionTimeMs, loss }: NfdSRequirements, delay: Delay): number {
  let product = (1 - loss) * (1 - delay.reaches(detectionTimeMs));
  for (let j = 1; j <= Math.ceil(detectionTimeMs / intervalMs) - 1; j++) {
    product *= loss + (1 - loss) * delay.exceeds(detectionTimeMs - j * intervalMs);
  }
  return intervalMs / product;
}

/** The function f from sections 5 and 6 of Chen et al., computed from its definition. Times exclude the mean delay. */
function worstRecurrence(intervalMs: number, timeMs: number, loss: number, variance: number): number {
  let product = intervalMs;
  for (let j = 1; j <= Math.ceil(timeMs / intervalMs) - 1; j++) {
    const square = (timeMs - j * intervalMs) ** 2;
    product *= (variance + square) / (variance + loss * square);
  }
  return product;
}

describe('configureNfdS', () => {
  const distributions: [string, (scaleMs: number) => Delay][] = [
    ['exponential', exponential],
    ['uniform', (scaleMs) => uniform(scaleMs / 2, 2 * scaleMs)],
    ['heavy', (scaleMs) => continuous((ms) => (ms <= 0 ? 1 : 1 / (1 + ms / scaleMs)))],
    ['stepwise', (scaleMs) => {
      const empirical = empiricalDelay([0.3, 0.5, 0.7, 1, 1.5, 4].map((factor) => factor * scaleMs));
      return { ...empirical, reaches: empirical.exceeds } as Delay;
    }], // prettier-ignore
  ];
  it.each(distributions)('finds the longest interval that meets the requirements with %s delays', async (_, of) => {
    catchWarnings();
    const property = fc.property(requirements, fc.double({ min: 1, max: 200, noNaN: true }), (any, scaleMs) => {
      const delay = of(scaleMs);
      const needed = { ...any, delay };
      const arrives = (1 - any.loss) * (1 - delay.reaches(any.detectionTimeMs));
      const longest = Math.min(any.detectionTimeMs - 0.001, arrives * any.mistakeDurationMs);
      const works = (interval: number): boolean =>
        knownRecurrence(interval, needed, delay) >= any.mistakeRecurrenceMs * (1 + 1e-6);
      let from = any.minIntervalMs;
      if (configureError(needed) === undefined) {
        const { intervalMs, shiftMs, quality } = configureNfdS(needed);
        expect(quality).toEqual(qualityOfNfdS({ ...needed, intervalMs, shiftMs }));
        expect(intervalMs).toBeGreaterThanOrEqual(any.minIntervalMs);
        expect(quality.detectionTimeMs).toBeLessThanOrEqual(any.detectionTimeMs);
        expect(quality.mistakeRecurrenceMs).toBeGreaterThanOrEqual(any.mistakeRecurrenceMs);
        expect(quality.mistakeDurationMs).toBeLessThanOrEqual(any.mistakeDurationMs);
        from = intervalMs * 1.001;
      }
      for (let interval = from; interval <= longest; interval *= 1.001) expect(works(interval)).toBe(false);
    });
    await fc.assert(property, { numRuns: budget(8, 150) });
  });

  it('finds the longest interval that meets the requirements given only mean and variance', async () => {
    const spread = fc.double({ min: 0.01, max: 2, noNaN: true });
    const property = fc.property(
      requirements,
      fc.double({ min: 1, max: 200, noNaN: true }),
      spread,
      (any, meanMs, of) => {
        const deviationMs = of * meanMs;
        const needed = { ...any, delay: { meanMs, varianceMs2: deviationMs ** 2 } };
        const time = any.detectionTimeMs - meanMs;
        const arrives = ((1 - any.loss) * time ** 2) / (deviationMs ** 2 + time ** 2);
        let from = any.minIntervalMs;
        if (configureError(needed) === undefined) {
          const { quality, ...options } = configureNfdS(needed);
          for (const delay of [needed.delay, ...distributionsWith(meanMs, deviationMs)]) {
            const found = qualityOfNfdS({ ...options, loss: any.loss, delay });
            expect(found.detectionTimeMs).toBeLessThanOrEqual(any.detectionTimeMs);
            expect(found.mistakeRecurrenceMs).toBeGreaterThanOrEqual(any.mistakeRecurrenceMs * (1 - 1e-12));
            expect(found.mistakeDurationMs).toBeLessThanOrEqual(any.mistakeDurationMs * (1 + 1e-12));
          }
          expect(quality.mistakeRecurrenceMs).toBeGreaterThanOrEqual(any.mistakeRecurrenceMs);
          expect(quality.mistakeDurationMs).toBeLessThanOrEqual(any.mistakeDurationMs);
          from = options.intervalMs * 1.001;
        }
        const longest = Math.min(time, arrives * any.mistakeDurationMs);
        for (let interval = from; interval <= longest; interval *= 1.001) {
          const recurrence = worstRecurrence(interval, time, any.loss, deviationMs ** 2);
          expect(recurrence).toBeLessThan(any.mistakeRecurrenceMs * (1 + 1e-6));
        }
      },
    );
    await fc.assert(property, { numRuns: budget(10, 200) });
  });
});

describe('configureNfdE', () => {
  it('finds the longest interval that meets the requirements', async () => {
    catchWarnings();
    const property = fc.property(requirements, fc.double({ min: 0, max: 200, noNaN: true }), (any, deviationMs) => {
      const { detectionTimeMs: detectionBeyondDelayMs, loss } = any;
      const needed = { ...any, detectionBeyondDelayMs, delay: { varianceMs2: deviationMs ** 2 } };
      const arrives = ((1 - loss) * detectionBeyondDelayMs ** 2) / (deviationMs ** 2 + detectionBeyondDelayMs ** 2);
      let from = any.minIntervalMs;
      try {
        const { quality, ...options } = configureNfdE(needed);
        expect(quality).toEqual(qualityOfNfdE({ ...needed, ...options }));
        expect(quality.detectionBeyondDelayMs).toBeLessThanOrEqual(detectionBeyondDelayMs);
        expect(quality.mistakeRecurrenceMs).toBeGreaterThanOrEqual(any.mistakeRecurrenceMs);
        expect(quality.mistakeDurationMs).toBeLessThanOrEqual(any.mistakeDurationMs);
        from = options.intervalMs * 1.001;
      } catch (error) {
        if (!isQuorateError(error, 'unattainable-quality')) throw error;
      }
      const longest = Math.min(detectionBeyondDelayMs - 0.001, arrives * any.mistakeDurationMs);
      for (let interval = from; interval <= longest; interval *= 1.001) {
        const recurrence = worstRecurrence(interval, detectionBeyondDelayMs, loss, deviationMs ** 2);
        expect(recurrence).toBeLessThan(any.mistakeRecurrenceMs * (1 + 1e-6));
      }
    });
    await fc.assert(property, { numRuns: budget(8, 200) });
  });
});
