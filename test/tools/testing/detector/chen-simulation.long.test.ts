import { describe, expect, it } from 'vitest';
import { exponentialTrace, measureDetector } from 'quorate/testing';
import type { Estimate, HeartbeatTrace, MeasuredDetector } from 'quorate/testing';
import {
  analytic,
  link,
  methods,
  REFERENCE_HEARTBEATS,
  rows,
  type Method,
} from '../../../../bench/detector/chen-simulation.ts';

/*
 * Bounds with 100 times fewer false positives use the longer trace, to get at least 400 of them. Three standard errors
 * are then 15 %.
 */
const short = exponentialTrace({ seed: 7, heartbeats: 400_000, ...link });
let long: HeartbeatTrace | undefined;

function traceFor(bound: number): HeartbeatTrace {
  if (bound <= 2000) return short;
  return (long ??= exponentialTrace({ seed: 7, heartbeats: 4_400_000, ...link }));
}

const measured = new Map<string, MeasuredDetector>();

/** Measures a detector and caches the result. */
function measure(method: Method, bound: number): MeasuredDetector {
  const key = `${method} ${bound}`;
  if (!measured.has(key)) measured.set(key, measureDetector(methods[method](bound), traceFor(bound)));
  return measured.get(key)!;
}

/**
 * The distance between an estimate and the expected value, in standard errors. The expected value may have its own
 * standard error.
 */
const zScore = ({ value, standardError }: Estimate, expected: number, referenceError = 0): number =>
  Math.abs(value - expected) / Math.hypot(standardError, referenceError);

// The last two bounds need a trace that is ten times as long.
describe.each(rows)('detection within $bound ms', ({ bound, recurrence }) => {
  it.each(Object.keys(methods) as Method[])(
    '%s matches the false positive rate of a reference implementation',
    (method) => {
      const { heartbeats, mistakes, mistakeRecurrenceMs } = measure(method, bound);
      expect(mistakes).toBeGreaterThanOrEqual(400);
      // The reference is rounded.
      const referenceError = mistakeRecurrenceMs.standardError * Math.sqrt(heartbeats / REFERENCE_HEARTBEATS) + 5;
      expect(zScore(mistakeRecurrenceMs, 1000 * recurrence[method], referenceError)).toBeLessThan(3);
    },
  );

  it('NFD-S matches the predicted false positive rate, duration and detection time', () => {
    const found = measure('NFD-S', bound);
    const { mistakeRecurrenceMs, mistakeDurationMs } = analytic(bound);
    expect(zScore(found.mistakeRecurrenceMs, mistakeRecurrenceMs)).toBeLessThan(3);
    expect(zScore(found.mistakeDurationMs, mistakeDurationMs)).toBeLessThan(3);
    expect(zScore(found.queryAccuracy, 1 - mistakeDurationMs / mistakeRecurrenceMs)).toBeLessThan(3);
    expect(found.maxDetectionTimeMs).toBeCloseTo(bound, 3);
  });

  it('NFD-E nearly matches NFD-S although it estimates the mean delay from 32 samples', () => {
    const [exact, estimated] = [measure('NFD-S', bound), measure('NFD-E', bound)];
    expect(Math.abs(estimated.detectionTimeMs.value - exact.detectionTimeMs.value)).toBeLessThan(0.2);
    // The estimate is off by about 3.5 ms. At a bound of 2000, a lost heartbeat's freshness point coincides with the
    // sending of the heartbeat after next. That heartbeat takes about 20 ms, so a late estimate can let it arrive in
    // time.
    const ratio = estimated.mistakeRecurrenceMs.value / exact.mistakeRecurrenceMs.value;
    expect(ratio).toBeGreaterThan(0.98);
    expect(ratio).toBeLessThan(bound === 2000 ? 1.1 : 1.02);
  });

  it('the simple detector has more false positives than NFD-S with either cutoff', () => {
    const { mistakes } = measure('NFD-S', bound);
    expect(measure('SFD-L', bound).mistakes).toBeGreaterThan(mistakes);
    expect(measure('SFD-S', bound).mistakes).toBeGreaterThan(mistakes);
  });
});
