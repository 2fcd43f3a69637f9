import { expect } from 'vitest';
import { qualityOfNfdS } from '../../../src/entries/detector.js';
import { theorem5, type Setting } from './naive-quality.js';

export const relative = (found: number, expected: number): number => Math.abs(found / expected - 1);

/** Asserts that `qualityOfNfdS` matches theorem 5 for this integral of u. */
export function agrees(setting: Setting, integral: number, error: number): void {
  const found = qualityOfNfdS(setting);
  const expected = theorem5(setting, integral);
  expect(relative(found.mistakeRecurrenceMs, expected.recurrence)).toBeLessThan(error);
  expect(relative(found.mistakeDurationMs, expected.duration)).toBeLessThan(error);
  expect(Math.abs(found.queryAccuracy - expected.accuracy)).toBeLessThan(error);
}
