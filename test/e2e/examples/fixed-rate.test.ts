import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { FixedRate } from '../../../examples/helpers/fixed-rate.js';

/** Starts a load of 200 requests a second, on a clock that only the test and the requests advance. */
function startLoad(msPerSend: number) {
  const counts = { now: 0, sent: 0 };
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => counts.now);
  const setTimer = vi.spyOn(globalThis, 'setInterval');
  const load = new FixedRate(200, () => {
    if (++counts.sent > 1000) throw new Error('the tick does not end');
    counts.now += msPerSend;
    return Promise.resolve();
  });
  const [tick] = setTimer.mock.calls[0]!;
  onTestFinished(() => {
    clock.mockRestore();
    setTimer.mockRestore();
    return load.stop();
  });
  return (afterMs: number): number => {
    const before = counts.sent;
    counts.now += afterMs;
    tick();
    return counts.sent - before;
  };
}

describe("the examples' fixed-rate load", () => {
  it('sends the requests that became due since the last tick', () => {
    expect([0, 5, 2, 48].map(startLoad(0))).toEqual([1, 1, 0, 10]);
  });

  it('skips requests that are over 100 ms late', () => {
    expect([0, 60_000].map(startLoad(0))).toEqual([1, 21]);
  });

  it('ends each tick even if sending takes longer than the interval between requests', () => {
    expect([0, 0, 0, 0, 0, 0, 0].map(startLoad(10))).toEqual([1, 2, 4, 8, 16, 21, 21]);
  });
});
