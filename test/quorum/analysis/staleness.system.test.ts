import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import {
  exponential,
  linkedInDisk,
  linkedInSsd,
  mixture,
  pareto,
  sampleStaleness,
  staleProbability,
  yammer,
  type Distribution,
} from '../../../src/entries/quorum/analysis.ts';
import { budget } from '../../support/budget.ts';
import { oneOfThree } from './staleness-fixtures.ts';

describe('staleProbability', () => {
  it.each([
    [1, 1, 1, 0.3333],
    [1, 1, 2, 0.5556],
    [1, 1, 3, 0.7037],
    [1, 1, 5, 0.8683],
    [1, 1, 10, 0.9827],
    [1, 2, 1, 0.6667],
    [1, 2, 2, 0.8889],
    [1, 2, 3, 0.963],
    [1, 2, 5, 0.9959],
    [2, 1, 1, 0.6667],
    [2, 1, 5, 0.9959],
  ])(
    'with N = 3, R = %i, W = %i, a read is within %i versions with the published probability %d',
    (read, write, versions, expected) => {
      expect(1 - staleProbability({ members: 3, read, write, versions })).toBeCloseTo(expected, 4);
    },
  );
});

describe('distributions', () => {
  /** The fraction of a large sample that is at most `limit`. */
  function empiricalCdf(distribution: Distribution, limit: number): number {
    const random = seededRandom(1);
    return Array.from({ length: 100_000 }, () => distribution(random)).filter((ms) => ms <= limit).length / 100_000;
  }

  it('samples match the cumulative distribution functions', () => {
    for (const ms of [1, 5, 20]) expect(empiricalCdf(exponential(0.2), ms)).toBeCloseTo(1 - Math.exp(-0.2 * ms), 2);
    for (const ms of [2, 3, 10]) expect(empiricalCdf(pareto(2, 1.5), ms)).toBeCloseTo(1 - (2 / ms) ** 1.5, 2);
    const mixed = mixture([
      [3, () => 1],
      [1, () => 2],
    ]);
    expect(empiricalCdf(mixed, 1)).toBeCloseTo(0.75, 2);
  });
});

describe('sampleStaleness', () => {
  const published = [
    ['SSD', 0, 97.4, linkedInSsd()],
    ['disk', 0, 43.8, linkedInDisk()],
    ['disk', 10, 92.55, linkedInDisk()],
    ['YMMR', 0, 89, yammer()],
    ['YMMR', 1364, 99.9, yammer()],
  ] as const;

  it.each(published.slice(0, budget(1, 5)))(
    'matches the published visibility for %s, %d ms after a write (N = 3, R = W = 1)',
    (_name, afterMs, percent, delays) => {
      const staleness = sampleStaleness({ ...oneOfThree, delays, random: seededRandom(1) });
      expect(Math.abs(100 * staleness.visibleProbability(afterMs) - percent)).toBeLessThan(0.7);
    },
  );
});
