import { describe, expect, it } from 'vitest';
import { configureNfdE, configureNfdS } from '../../src/entries/detector.ts';
import { measureLink } from './link-statistics-fixtures.ts';

describe('LinkStatistics', () => {
  it('estimates the delay variance but not the mean when clocks are not synchronised', () => {
    const apart = measureLink({ offsetMs: -1.7e12 });
    expect(apart.delay.meanMs).toBeNaN();
    expect(apart.loss).toBe(measureLink().loss);
    // A number near 1.7e12 has a resolution of 0.0002.
    expect(Math.abs(apart.delay.varianceMs2 / measureLink().delay.varianceMs2 - 1)).toBeLessThan(1e-5);
  });

  it('returns an estimate that configureNfdE and configureNfdS accept directly', () => {
    const wanted = { mistakeRecurrenceMs: 86_400_000, mistakeDurationMs: 1000 };
    const ofE = configureNfdE({ ...wanted, detectionBeyondDelayMs: 1000, ...measureLink() });
    expect(ofE.quality.mistakeRecurrenceMs).toBeGreaterThan(86_400_000);
    const ofS = configureNfdS({ ...wanted, detectionTimeMs: 1000, ...measureLink({ synchronisedClocks: true }) });
    expect(Math.abs(ofS.intervalMs / ofE.intervalMs - 1)).toBeLessThan(0.1);
    expect(() => configureNfdS({ ...wanted, detectionTimeMs: 1000, ...measureLink() })).toThrow(
      'delay.meanMs is NaN; it must be a number from 0; LinkStatistics measures it only with synchronisedClocks',
    );
  });
});
