import { describe, expect, it } from 'vitest';
import { nextRandom, seededRandom, seedRandom } from 'quorate/core';
import { Bertier, ChenNfdE, ExponentialPhi, LogisticPhi, TwoWindow, type FailureDetector } from 'quorate/detector';
import { budget, FIRST_SEED, seedsFor } from '../support/budget.ts';
import { deviation, mean } from './naive.ts';

const WINDOW = 1000;

/**
 * Intervals in sixteenths of a millisecond, so that sums are exact. Most are about a second; some are up to an hour.
 */
function intervals(count: number, longOnes: number): number[] {
  const random = seedRandom(FIRST_SEED);
  return Array.from({ length: count }, (_, i) => {
    const long = i % 50_000 < longOnes;
    return Math.floor(nextRandom(random) * 16_000 * (long ? 3600 : 0.1)) / 16 + 900;
  });
}

function play(detector: FailureDetector, list: readonly number[]): number {
  let at = 0;
  detector.heartbeat(at);
  for (const interval of list) detector.heartbeat((at += interval));
  return at;
}

const COUNT = budget(100_000, 2_000_000);

describe(`after ${COUNT} heartbeats (seed ${FIRST_SEED})`, () => {
  // By the end, the long intervals have left the window, but they have passed through the running sums.
  const list = intervals(COUNT, 700);
  const last = list.slice(-WINDOW);

  it('the running mean still equals the mean of the window', () => {
    const detector = new ExponentialPhi({ threshold: 1, windowSize: WINDOW, maxIntervalMs: 1e9 });
    const at = play(detector, list);
    expect((detector.deadline() - at) / Math.LN10 / mean(last)).toBeCloseTo(1, 8);
  });

  it('the running standard deviation still equals that of the window', () => {
    const options = { windowSize: WINDOW, acceptablePauseMs: 1e9, minStandardDeviationMs: 0.001 };
    // The gap between the deadlines of two thresholds is a known multiple of the standard deviation.
    const [one, eight] = [1, 8].map((threshold) => {
      const detector = new LogisticPhi({ ...options, threshold });
      play(detector, list);
      return detector.deadline();
    }) as [number, number];
    expect((eight - one) / (logisticRoot(8) - logisticRoot(1)) / deviation(last)).toBeCloseTo(1, 6);
  });
});

it('LogisticPhi retains no rounding error from a huge interval that has left the window', () => {
  const list = intervals(3 * WINDOW, 0);
  const [plain, paused] = [list, [2 ** 40, ...list]].map((all) => {
    const detector = new LogisticPhi({ windowSize: WINDOW, acceptablePauseMs: 2 ** 41, minStandardDeviationMs: 0.001 });
    const at = play(detector, all);
    return detector.deadline() - at;
  });
  expect(paused).toBeCloseTo(plain!, 1);
});

describe('heartbeats every 10 ms', () => {
  it.each<[string, FailureDetector]>([
    ['ChenNfdE', new ChenNfdE({ intervalMs: 10, marginMs: 20 })],
    ['TwoWindow', new TwoWindow({ intervalMs: 10, marginMs: 20 })],
  ])('%s predicts the next arrival without drift after a long run', (_, detector) => {
    const count = 100 * budget(1000, 86_400);
    for (let i = 0; i < count; i++) detector.heartbeat(i * 10 + 3, i);
    expect(detector.deadline()).toBeCloseTo(count * 10 + 3 + 20, 6);
  });

  it('Bertier shrinks its safety margin to almost zero', () => {
    const detector = new Bertier({ intervalMs: 10 });
    const count = budget(100_000, 1_000_000);
    for (let i = 0; i < count; i++) detector.heartbeat(i * 10 + 3, i);
    expect(detector.deadline()).toBeCloseTo(count * 10 + 3, 3);
  });
});

/** The number of standard deviations above the mean at which the logistic phi equals `phi`. */
function logisticRoot(phi: number): number {
  let [low, high] = [-10, 10];
  for (let i = 0; i < 100; i++) {
    const y = (low + high) / 2;
    if (Math.log10(1 + Math.exp(y * (1.5976 + 0.070566 * y * y))) < phi) low = y;
    else high = y;
  }
  return high;
}

it('LogisticPhi keeps a valid deadline when rounding makes the running variance negative', () => {
  for (const seed of seedsFor(20, 500)) {
    const random = seededRandom(seed);
    const detector = new LogisticPhi({ windowSize: 10 });
    const waits: number[] = [];
    for (let beat = 0, at = 0; beat < 100; beat++) {
      at += beat < 13 ? 500 + 1000 * random() : 1000.1;
      detector.heartbeat(at);
      if (beat > 23) waits.push(Math.round(detector.deadline() - at));
    }
    // The mean, the acceptable pause, and 5.226 times the minimum deviation.
    expect([...new Set(waits)], `seed ${seed}`).toEqual([4523]);
  }
});
