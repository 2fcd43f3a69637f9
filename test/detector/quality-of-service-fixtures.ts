import { expect } from 'vitest';
import { qualityOfNfdS } from '../../src/entries/detector.ts';
import { theorem5, type Setting } from './naive-quality.ts';

export const relativeError = (found: number, expected: number): number => Math.abs(found / expected - 1);

/** Asserts that `qualityOfNfdS` matches theorem 5 for this integral of u. */
export function expectMatchesTheorem5(setting: Setting, integral: number, error: number): void {
  const found = qualityOfNfdS(setting);
  const expected = theorem5(setting, integral);
  expect(relativeError(found.mistakeRecurrenceMs, expected.recurrence)).toBeLessThan(error);
  expect(relativeError(found.mistakeDurationMs, expected.duration)).toBeLessThan(error);
  expect(Math.abs(found.queryAccuracy - expected.accuracy)).toBeLessThan(error);
}
