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
} from '../../../src/entries/quorum/analysis.ts';
import { oneOfThree } from './staleness-fixtures.ts';

describe('staleProbability', () => {
  it('matches a brute-force count over all quorums', () => {
    const masks = Array.from({ length: 64 }, (_, mask) => mask);
    const size = (mask: number): number => [...mask.toString(2)].filter((bit) => bit === '1').length;
    for (const read of [1, 2, 3, 6])
      for (const write of [1, 3, 4]) {
        const reads = masks.filter((mask) => size(mask) === read);
        const missed = reads.filter((mask) => (mask & (2 ** write - 1)) === 0);
        expect(staleProbability({ members: 6, read, write })).toBeCloseTo(missed.length / reads.length, 12);
      }
  });

  it('is 0 when read and write quorums intersect', () => {
    expect(staleProbability({ members: 3, read: 2, write: 2 })).toBe(0);
  });

  it('refuses counts out of range', () => {
    expect(() => staleProbability({ members: 3, read: 4, write: 1 })).toThrow('read is 4');
    expect(() => staleProbability({ members: 3, read: 1, write: 0 })).toThrow('write is 0');
    expect(() => staleProbability({ members: 3, read: 1, write: 1, versions: 0 })).toThrow('versions is 0');
  });
});

describe('distributions', () => {
  it('constructors reject invalid parameters', () => {
    expect(() => exponential(0)).toThrow('rate is 0');
    expect(() => pareto(-1, 1)).toThrow('minMs is -1');
    expect(() => pareto(1, 0)).toThrow('shape is 0');
    expect(() => mixture([])).toThrow('parts is an array');
    expect(() => mixture([[-1, () => 1]])).toThrow('weight is -1');
  });
});

describe('sampleStaleness', () => {
  /** Replays fixed delays in the order in which they are drawn: write, acknowledge, read and respond, per replica. */
  function fixedDelays(of: readonly (readonly number[])[]): {
    random: () => number;
    delays: Parameters<typeof sampleStaleness>[0]['delays'];
  } {
    let drawn = 0;
    const next = (): number => of.flat()[drawn++]!;
    return { random: () => 0, delays: { write: next, acknowledge: next, read: next, respond: next } };
  }

  // The write reaches the replicas at 10, 30 and 50; it is acknowledged at 11, 31 and 51. Reads are answered in the
  // order third, second, first, and reach those replicas after 1, 2 and 3.
  const replicas = [
    [10, 1, 3, 30],
    [30, 1, 2, 20],
    [50, 1, 1, 10],
  ];

  it.each([
    [1, 1, 50 - 1 - 11],
    [2, 1, 30 - 2 - 11],
    [3, 1, 10 - 3 - 11],
    [1, 2, 50 - 1 - 31],
    [2, 2, 30 - 2 - 31],
    [1, 3, 50 - 1 - 51],
  ])('with R = %i and W = %i, uses the R-th response and the W-th acknowledgement', (read, write, from) => {
    const staleness = sampleStaleness({ members: 3, read, write, trials: 1, ...fixedDelays(replicas) });
    expect(staleness.visibleProbability(from)).toBe(1);
    expect(staleness.visibleProbability(from - 0.001)).toBe(0);
    expect(staleness.visibleAfterMs(1)).toBe(Math.max(0, from));
  });

  it('finds no stale reads when R + W > N', () => {
    const random = seededRandom(3);
    const { visibleProbability } = sampleStaleness({
      members: 3,
      read: 2,
      write: 2,
      trials: 20_000,
      delays: yammer(),
      random,
    });
    expect(visibleProbability(0)).toBe(1);
  });

  it('`visibleAfterMs` returns the shortest wait that reaches a given probability', () => {
    const staleness = sampleStaleness({
      ...oneOfThree,
      trials: 20_000,
      delays: linkedInDisk(),
      random: seededRandom(2),
    });
    for (const probability of [0.5, 0.9, 0.99]) {
      const ms = staleness.visibleAfterMs(probability);
      expect(staleness.visibleProbability(ms)).toBeGreaterThanOrEqual(probability);
      expect(staleness.visibleProbability(ms * 0.999)).toBeLessThan(probability);
    }
    expect(staleness.visibleAfterMs(0)).toBe(0);
    expect(() => staleness.visibleAfterMs(2)).toThrow('probability is 2');
  });

  it('is deterministic for a given seed', () => {
    const sample = (): number =>
      sampleStaleness({ ...oneOfThree, trials: 1000, delays: yammer(), random: seededRandom(5) }).visibleAfterMs(0.95);
    expect(sample()).toBe(sample());
  });
});

describe('very large member counts', () => {
  it('staleness functions either return quickly or reject the input', () => {
    expect(staleProbability({ members: 1e9, read: 9e8, write: 2 })).toBeCloseTo(0.01, 8);
    expect(staleProbability({ members: 1e9, read: 4e8, write: 5e8 })).toBe(0);
    expect(() => staleProbability({ members: 1e15, read: 1, write: 1 })).toThrow('members is 1000000000000000');
    const options = { members: 1e6, read: 1, write: 1, delays: linkedInSsd(), random: () => 0.5 };
    expect(() => sampleStaleness(options)).toThrow('trials times members is 100000000000');
  });
});
