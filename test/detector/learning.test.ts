import { describe, expect, it } from 'vitest';
import { ExponentialPhi, LogisticPhi, NormalPhi, type FailureDetector } from 'quorate/detector';

const DAY = 86_400_000;
const times = (count: number, interval: number): number[] => Array<number>(count).fill(interval);

/** Returns the number of false suspicions, and the silence that causes a suspicion afterwards. */
function play(detector: FailureDetector, intervals: readonly number[]): { mistakes: number; timeout: number } {
  let at = 0;
  let mistakes = 0;
  detector.heartbeat(at);
  for (const interval of intervals) {
    at += interval;
    if (detector.isSuspect(at)) mistakes++;
    detector.heartbeat(at);
  }
  return { mistakes, timeout: detector.deadline() - at };
}

describe.each(Object.entries({ LogisticPhi, NormalPhi, ExponentialPhi }))('%s', (_, Phi) => {
  describe.each([0, 1500])('after %d heartbeats a second apart', (before) => {
    it.each([10, Phi === ExponentialPhi ? 40_000 : 10_000, 60_000, 3_600_000])(
      'learns an interval of %d ms',
      (intervalMs) => {
        const { mistakes, timeout } = play(new Phi(), [...times(before, 1000), ...times(2100, intervalMs)]);
        expect(mistakes).toBeLessThanOrEqual(10);
        expect(timeout).toBeCloseTo(play(new Phi({ intervalMs }), times(2100, intervalMs)).timeout, 1);
      },
    );
  });

  it.each([1000, 60_000])('excludes day-long outages from its estimate of a %d ms heartbeat interval', (interval) => {
    const outages = times(20, interval).flatMap((ms) => [DAY, DAY, DAY, ms]);
    const { timeout } = play(new Phi(), [...times(50, interval), ...outages]);
    expect(timeout).toBeCloseTo(play(new Phi(), times(70, interval)).timeout, 3);
  });

  it('does not mistake an outage for the interval during warm-up', () => {
    for (let before = 0; before < 12; before++) {
      const { timeout } = play(new Phi(), [...times(before, 10_000), DAY, ...times(100, 10_000)]);
      expect(timeout).toBeLessThan(3 * play(new Phi(), times(100, 10_000)).timeout);
    }
  });

  it('learns the same deadlines when saved as JSON and restored after each heartbeat', () => {
    const kept = new Phi();
    let stored = JSON.stringify(kept.state());
    for (let at = 0.1; at < 1_000_000; at += 60_000) {
      const restored = new Phi();
      restored.restore(JSON.parse(stored) as number[]);
      for (const detector of [kept, restored]) detector.heartbeat(at);
      expect(restored.deadline()).toBe(kept.deadline());
      stored = JSON.stringify(restored.state());
    }
  });
});

it('ExponentialPhi never learns intervals above an explicit `maxIntervalMs`', () => {
  expect(play(new ExponentialPhi({ maxIntervalMs: 2000 }), times(50, 60_000)).mistakes).toBe(50);
});

it.each([2500, 10_000, 30_000])(
  'ExponentialPhi keeps its default timeout when heartbeats arrive every %d ms',
  (interval) => {
    expect(play(new ExponentialPhi(), times(50, interval)).timeout).toBeCloseTo(36_841, 0);
  },
);
