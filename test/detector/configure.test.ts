import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  ChenNfdE,
  ChenNfdS,
  configureNfdE,
  configureNfdS,
  empiricalDelay,
  exponentialDelay,
  qualityOfNfdS,
  UnattainableQualityError,
  type DelayDistribution,
  type NfdERequirements,
  type NfdSRequirements,
} from '../../src/entries/detector.ts';
import { budget } from '../support/budget.ts';
import { catchWarnings } from '../support/warnings.ts';
import { configureError, requirements } from './configure-fixtures.ts';

const day = 86_400_000;
/** The worked example of the paper. */
const wanted = { mistakeRecurrenceMs: 30 * day, mistakeDurationMs: 60_000, loss: 0.01 };
/** 0.02 square seconds. */
const varianceMs2 = 20_000;

describe('configureNfdS', () => {
  it("reproduces the paper's intervals: 9.97 s, or 9.71 s given only mean and variance", () => {
    const known = configureNfdS({ ...wanted, detectionTimeMs: 30_000, delay: exponentialDelay(20) });
    expect(known.intervalMs / 1000).toBeCloseTo(9.976, 3);
    expect(known.intervalMs + known.shiftMs).toBe(30_000);
    const unknown = configureNfdS({ ...wanted, detectionTimeMs: 30_000, delay: { meanMs: 20, varianceMs2 } });
    expect(unknown.intervalMs / 1000).toBeCloseTo(9.71, 2);
    expect(Math.floor(unknown.intervalMs)).toBe(9709);
    expect(unknown.shiftMs / 1000).toBeCloseTo(20.29, 2);
  });

  it('returns options for ChenNfdS, with the quality that they achieve', () => {
    catchWarnings();
    const needed = { ...wanted, detectionTimeMs: 30_000, delay: exponentialDelay(20) };
    const { quality, ...options } = configureNfdS(needed);
    const detector = new ChenNfdS({ firstSentAt: 0, ...options });
    detector.heartbeat(5, 0);
    expect(detector.deadline()).toBe(30_000);
    expect(quality).toEqual(qualityOfNfdS({ ...needed, ...options }));
  });

  it('reports the unattainable requirement and its best attainable value', async () => {
    const property = fc.property(requirements, fc.double({ min: 1, max: 200, noNaN: true }), fc.boolean(), (any, meanMs, known) => {
      const delay = known ? exponentialDelay(meanMs) : { meanMs, varianceMs2: meanMs ** 2 };
      const error = configureError({ ...any, delay });
      fc.pre(error !== undefined);
      const { requirement, best } = error;
      expect(best).not.toBeNull();
      const reached = requirement === 'mistakeRecurrenceMs' ? best! / 1.0001 : best! * 1.0001;
      const again = configureError({ ...any, delay, [requirement]: reached });
      expect(again?.requirement).not.toBe(requirement);
      if (requirement === 'mistakeRecurrenceMs') expect(again).toBeUndefined();
      const tooMuch = requirement === 'mistakeRecurrenceMs' ? best! * 1.002 : best! / 1.0001;
      expect(configureError({ ...any, delay, [requirement]: tooMuch })?.requirement).toBe(requirement);
    }); // prettier-ignore
    await fc.assert(property, { numRuns: budget(8, 100) });
  });

  const strict: [string, Partial<NfdSRequirements>, string][] = [
    ['too seldom', { loss: 0.5, detectionTimeMs: 50 }, 'mistakeRecurrenceMs is 2592000000; over this link it must be at most 646'],
    ['too short', { mistakeDurationMs: 0.9 }, 'mistakeDurationMs is 0.9; over this link it must be at least 1.01'],
    ['too soon', { detectionTimeMs: 0.5 }, 'detectionTimeMs is 0.5; over this link it must be at least 1.001'],
    ['too soon for the mean', { detectionTimeMs: 20, delay: { meanMs: 20, varianceMs2: 1 } }, 'must be at least 21'],
    ['all lost', { loss: 1 }, 'mistakeDurationMs is 60000; over this link it must be at least Infinity'],
    ['too soon for all', { detectionTimeMs: 5, delay: empiricalDelay([6]) }, 'detectionTimeMs is 5; raise it: no heartbeat arrives that fast'],
  ]; // prettier-ignore
  it.each(strict)('throws a descriptive UnattainableQualityError: %s', (_, strictly, message) => {
    const needed = { ...wanted, detectionTimeMs: 30_000, delay: exponentialDelay(20), ...strictly };
    expect(() => configureNfdS(needed)).toThrow(message);
    expect(configureError(needed)).toBeInstanceOf(UnattainableQualityError);
  });

  it('never chooses an interval below `minIntervalMs`', () => {
    const needed = { mistakeRecurrenceMs: day, mistakeDurationMs: 1000, detectionTimeMs: 10, loss: 0.1 };
    const any = { ...needed, delay: exponentialDelay(2) };
    expect(configureError(any)?.requirement).toBe('mistakeRecurrenceMs');
    const { intervalMs } = configureNfdS({ ...any, minIntervalMs: 0.1 });
    expect(intervalMs).toBeLessThan(1);
    expect(configureError({ ...any, minIntervalMs: intervalMs * 1.001 })?.requirement).toBe('mistakeRecurrenceMs');
    expect(configureNfdS({ ...any, minIntervalMs: intervalMs * 0.999 }).intervalMs).toBeCloseTo(intervalMs, 9);
  });

  it('finds the longest valid interval when the recurrence time is not monotonic', () => {
    // With negligible delays, false positives recur after interval / loss ^ (heartbeats in time). The longest interval
    // that fits 3 heartbeats is nearly a third of a second. A longer interval fits only 2, and 260 ms fits 3 but recurs
    // too soon.
    const delay: DelayDistribution = { exceeds: (ms) => (ms < 1e-9 ? 1 : 0), breaks: [1e-9] };
    const needed = { mistakeDurationMs: 1e6, detectionTimeMs: 1000, loss: 0.1, delay };
    const { intervalMs } = configureNfdS({ ...needed, mistakeRecurrenceMs: 300_000 });
    expect(intervalMs).toBeCloseTo(1000 / 3, 6);
    expect(qualityOfNfdS({ ...needed, intervalMs: 260, shiftMs: 740 }).mistakeRecurrenceMs).toBeLessThan(300_000);
    expect(qualityOfNfdS({ ...needed, intervalMs: 240, shiftMs: 760 }).mistakeRecurrenceMs).toBeGreaterThan(300_000);
    // With a minimum of 260 ms, the best interval is a third of a second, not either end of the range.
    const { best } = configureError({ ...needed, minIntervalMs: 260, mistakeRecurrenceMs: 1e6 })!;
    expect(Math.abs(best! / (1000 / 3 / (0.1 ** 3 * 0.9)) - 1)).toBeLessThan(0.001);
  });

  it('finishes the search even when many intervals only just miss the recurrence requirement', () => {
    // With these delays, the recurrence time is the same for every interval that fits one heartbeat.
    const flat = { exceeds: (ms: number) => Math.min(1, Math.max(0, (1000 - ms) / 1000)) };
    const needed = { detectionTimeMs: 1000, mistakeDurationMs: 1e6, loss: 0, delay: flat };
    const { quality } = configureNfdS({ ...needed, mistakeRecurrenceMs: 1000 * (1 - 1e-12) });
    expect(quality.mistakeRecurrenceMs).toBeCloseTo(1000, 6);
    const found = configureNfdS({ ...needed, mistakeRecurrenceMs: 1000 * (1 + 1e-12) });
    expect(found.quality.mistakeRecurrenceMs).toBeGreaterThan(1000);
    expect(found.intervalMs).toBeGreaterThan(499);
  });

  it('rejects negative requirements and an invalid delay distribution', () => {
    const needed = { ...wanted, detectionTimeMs: 30_000, delay: exponentialDelay(20) };
    const names = ['detectionTimeMs', 'mistakeRecurrenceMs', 'mistakeDurationMs', 'minIntervalMs', 'loss'] as const;
    for (const name of names) expect(() => configureNfdS({ ...needed, [name]: -1 })).toThrow(`${name} is -1`);
    expect(() => configureNfdS({ ...needed, delay: { exceeds: (ms) => 1 - Math.exp(-ms) } })).toThrow(
      'at most delay.exceeds(0), which is 0',
    );
  });
});

describe('configureNfdE', () => {
  const example: NfdERequirements = { ...wanted, detectionBeyondDelayMs: 30_000, delay: { varianceMs2 } };

  it('chooses the same interval as NFD-S, with delays measured from their mean', () => {
    const { intervalMs, marginMs, quality } = configureNfdE({ ...example, detectionBeyondDelayMs: 29_980 });
    expect(Math.floor(intervalMs)).toBe(9709);
    expect(intervalMs + marginMs).toBe(29_980);
    const needed = { ...wanted, detectionTimeMs: 30_000, delay: { meanMs: 20, varianceMs2 } };
    expect(Math.abs(intervalMs - configureNfdS(needed).intervalMs)).toBeLessThan(1e-4);
    expect(quality.detectionBeyondDelayMs).toBe(29_980);
    expect(quality.mistakeRecurrenceMs).toBeGreaterThanOrEqual(30 * day);
  });

  it('returns options that ChenNfdE accepts', () => {
    const detector = new ChenNfdE({ ...configureNfdE(example), windowSize: 8 });
    for (const i of [0, 1, 2]) detector.heartbeat(i * configureNfdE(example).intervalMs, i);
    expect(detector.deadline()).toBeCloseTo(2 * configureNfdE(example).intervalMs + 30_000, 6);
  });

  it('names the unattainable or invalid requirement in its errors', () => {
    expect(() => configureNfdE({ ...example, detectionBeyondDelayMs: 1 })).toThrow(
      'detectionBeyondDelayMs is 1; over this link it must be at least 1.001',
    );
    expect(() => configureNfdE({ ...example, detectionBeyondDelayMs: NaN })).toThrow('detectionBeyondDelayMs is NaN');
    expect(() => configureNfdE({ ...example, delay: { varianceMs2: NaN } })).toThrow('needs two heartbeats');
    expect(() => configureNfdE({ ...example, mistakeDurationMs: 0.1 })).toThrow('mistakeDurationMs is 0.1');
  });
});

it.each([{ meanMs: 20, varianceMs2: Infinity }, { exceeds: () => -0.1 }])(
  'refuses the impossible delay %o',
  (delay) => {
    expect(() => configureNfdS({ ...wanted, detectionTimeMs: 30_000, delay })).toThrow(/a number from 0|a probability/);
  },
);
