import { expect, it } from 'vitest';
import { measureDetector } from '../../../../src/tools/testing/detector/measure.ts';

/** Measures a timeout of 13 ms with a heartbeat every 10 ms. */
function measured(arrivals: readonly number[], warmUpHeartbeats: number) {
  let last = 0;
  const set = (at: number): void => void (last = at);
  const detector = { heartbeat: set, restore: set, state: () => last, deadline: () => last + 13 };
  const sentAt = Float64Array.from(arrivals, (_, at) => at * 10);
  return measureDetector(
    detector as never,
    { intervalMs: 10, sentAt, arrivedAt: Float64Array.from(arrivals) },
    { warmUpHeartbeats },
  );
}

it('`measureDetector` counts false positives between the warm-up and the last heartbeat', () => {
  // The process is suspected from 13 to 17, from 34 to 42, and from 55 on.
  expect(measured([0, 17, 21, Infinity, 42, Infinity, 67], 2)).toMatchObject({
    heartbeats: 5,
    observedMs: 40,
    mistakes: 2,
    mistakeDurationMs: { value: 6.5 },
    mistakeRecurrenceMs: { value: 20 },
    mistakesPerSecond: { value: 50 },
    queryAccuracy: { value: 1 - 13 / 40 },
    detectionTimeMs: { value: (14 + 4 + 15 + 5 + 20) / 5 },
  });
});

it('a late, out-of-order heartbeat increases the measured crash detection time', () => {
  expect(measured([1, 27, 22, 31], 0)).toMatchObject({
    maxDetectionTimeMs: 30,
    detectionTimeMs: { value: (14 + 30 + 20 + 14) / 4 },
  });
});

it('every out-of-order heartbeat sent before a crash increases the measured detection time', () => {
  expect(measured([1, 35, 38, 31], 0).detectionTimeMs.value).toBe((14 + 38 + 31 + 21) / 4);
});

it('a heartbeat exactly at the deadline causes no false positive', () => {
  expect(measured([0, 13, 26, 30], 0)).toMatchObject({ mistakes: 0, mistakeDurationMs: { value: 0 } });
});

it('`measureDetector` counts one long false positive when the deadline is always in the past', () => {
  const sentAt = Float64Array.of(0, 10, 20, 30);
  const trace = { intervalMs: 10, sentAt, arrivedAt: sentAt.map((at) => at + 4) };
  const measure = (deadline: number) =>
    measureDetector({ heartbeat() {}, deadline: () => deadline } as never, trace, { warmUpHeartbeats: 0 });
  expect(measure(1)).toMatchObject({ mistakes: 1, mistakeDurationMs: { value: 26 }, detectionTimeMs: { value: 1 } });
  expect(() => measure(NaN)).toThrow('returns a time');
});
