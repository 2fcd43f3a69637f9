import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { configureNfdE, LinkStatistics } from '../../src/entries/detector.ts';
import { budget } from '../support/budget.ts';
import { measureLink, type Heartbeat } from './link-statistics-fixtures.ts';

/** The reference implementation: recomputes loss and delays from the full history. */
function naive(heartbeats: readonly Heartbeat[], windowSize: number): { loss: number; delays: number[] } {
  const delaysBySequence = new Map<number, number>();
  let highest = -1;
  for (const { at, sequence, sentAt } of heartbeats) {
    if (delaysBySequence.has(sequence) || sequence <= highest - windowSize) continue;
    delaysBySequence.set(sequence, at - sentAt);
    highest = Math.max(highest, sequence);
  }
  const expected = Math.min(windowSize, highest - Math.min(...delaysBySequence.keys()) + 1);
  const inWindow = [...delaysBySequence].filter(([sequence]) => sequence > highest - windowSize);
  const delays = inWindow.sort(([one], [other]) => one - other).map(([, delay]) => delay);
  return { loss: 1 - delays.length / expected, delays };
}

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;
const variance = (values: readonly number[]): number =>
  (mean(values.map((value) => (value - mean(values)) ** 2)) * values.length) / (values.length - 1);

describe('LinkStatistics', () => {
  it('matches a naive reference implementation', async () => {
    const heartbeat = fc.record({
      jump: fc.oneof({ weight: 9, arbitrary: fc.integer({ min: -12, max: 4 }) }, fc.constantFrom(30, 1000, 2 ** 40)),
      delay: fc.integer({ min: 0, max: 300 }),
    });
    const property = fc.property(
      fc.integer({ min: 2, max: 20 }),
      fc.array(heartbeat, { minLength: 1, maxLength: 80 }),
      (windowSize, list) => {
        const link = new LinkStatistics({ windowSize, synchronisedClocks: true });
        const heartbeats: Heartbeat[] = [];
        let highest = 5;
        for (const { jump, delay } of list) {
          const sequence = Math.max(0, highest + jump);
          highest = Math.max(highest, sequence);
          heartbeats.push({ at: sequence + delay, sequence, sentAt: sequence });
          link.heartbeat(sequence + delay, sequence, sequence);
          const expected = naive(heartbeats, windowSize);
          const { loss, delay: found } = link.estimate();
          expect(loss).toBeCloseTo(expected.loss, 12);
          expect(link.delays()).toEqual(expected.delays);
          expect(found.meanMs).toBeCloseTo(mean(expected.delays), 6);
          if (expected.delays.length === 1) expect(found.varianceMs2).toBeNaN();
          else expect(found.varianceMs2).toBeCloseTo(variance(expected.delays), 6);
        }
      },
    );
    await fc.assert(property, { numRuns: budget(50, 300) });
  });

  it('recovers the loss rate, mean delay and variance of a simulated link', () => {
    const { loss, delay } = measureLink({ synchronisedClocks: true });
    expect(loss).toBeGreaterThan(0.017);
    expect(loss).toBeLessThan(0.023);
    expect(Math.abs(delay.meanMs / 20 - 1)).toBeLessThan(0.03);
    expect(Math.abs(delay.varianceMs2 / 400 - 1)).toBeLessThan(0.06);
  });

  it('returns NaN estimates until it has enough heartbeats', () => {
    const link = new LinkStatistics({ synchronisedClocks: true });
    const nothing = { loss: NaN, delay: { meanMs: NaN, varianceMs2: NaN } };
    expect(link.estimate()).toEqual(nothing);
    expect(link.expected).toBe(0);
    expect(link.delays()).toEqual([]);
    const wanted = { detectionBeyondDelayMs: 1000, mistakeRecurrenceMs: 1000, mistakeDurationMs: 1000 };
    expect(() => configureNfdE({ ...wanted, ...link.estimate() })).toThrow('loss is NaN');
    link.heartbeat(7, 3, 2);
    expect(link.estimate()).toEqual({ loss: 0, delay: { meanMs: 5, varianceMs2: NaN } });
    expect(() => configureNfdE({ ...wanted, ...link.estimate() })).toThrow('needs two heartbeats');
  });

  it('counts a missing heartbeat as lost until it arrives', () => {
    const link = new LinkStatistics({ windowSize: 4 });
    const after = (sequence: number): number => {
      link.heartbeat(sequence, sequence, 0);
      return link.estimate().loss;
    };
    expect([10, 12, 11, 11, 14].map(after)).toEqual([0, 1 / 3, 0, 0, 0.25]);
    expect(after(10)).toBe(0.25); // a duplicate from outside the window
    expect(after(2 ** 40)).toBe(0.75);
    expect([1, 2, 3].map((more) => after(2 ** 40 + more))).toEqual([0.5, 0.25, 0]);
    expect(link.expected).toBe(4);
  });

  it('stays exact after a million heartbeats and a clock jump', () => {
    const link = new LinkStatistics({ windowSize: 10, synchronisedClocks: true });
    for (let sequence = 0; sequence < 1_000_000; sequence++) link.heartbeat(1e12 + (sequence % 2), sequence, 0);
    for (let sequence = 1_000_000; sequence < 1_000_010; sequence++) link.heartbeat(sequence % 2, sequence, 0);
    expect(link.estimate()).toEqual({ loss: 0, delay: { meanMs: 0.5, varianceMs2: 2.5 / 9 } });
  });

  it('rejects an invalid window size, time or sequence number', () => {
    expect(() => new LinkStatistics({ windowSize: 1 })).toThrow('windowSize is 1; it must be a whole number from 2');
    const link = new LinkStatistics();
    expect(() => link.heartbeat(NaN, 0, 0)).toThrow('at is NaN');
    expect(() => link.heartbeat(0, 0.5, 0)).toThrow('sequence is 0.5');
    expect(() => link.heartbeat(0, -1, 0)).toThrow('sequence is -1');
    expect(() => link.heartbeat(0, 0, Infinity)).toThrow('sentAt is Infinity');
  });
});
