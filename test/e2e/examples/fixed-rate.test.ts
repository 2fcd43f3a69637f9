import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { FixedRate } from '../../../examples/helpers/fixed-rate.ts';
import { nextTurn } from '../../support/next-turn.ts';

/** Starts a load on a clock that only the test and the requests advance. */
function startLoad(msPerSend: number, rate = 200) {
  const counts = { now: 0, sent: 0 };
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => counts.now);
  const setTimer = vi.spyOn(globalThis, 'setInterval');
  const load = new FixedRate(rate, () => {
    if (++counts.sent > 1000) throw new Error('the tick does not end');
    counts.now += msPerSend;
    return Promise.resolve();
  });
  const [tick, tickMs = 0] = setTimer.mock.calls[0]!;
  onTestFinished(() => {
    clock.mockRestore();
    setTimer.mockRestore();
    return load.stop();
  });
  const tickAfter = (afterMs: number): number => {
    const before = counts.sent;
    counts.now += afterMs;
    tick();
    return counts.sent - before;
  };
  return { tickAfter, tickMs };
}

/** Starts a load that has sent two requests, which end when the test calls their functions in `finish`. */
function startTwoRequests() {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  const [setTimer, clearTimer] = [vi.spyOn(globalThis, 'setInterval'), vi.spyOn(globalThis, 'clearInterval')];
  const finish: (() => void)[] = [];
  const load = new FixedRate(200, () => new Promise((resolve) => finish.push(resolve)));
  const timer = setTimer.mock.results[0]!.value as NodeJS.Timeout;
  onTestFinished(() => {
    for (const spy of [clock, setTimer, clearTimer]) spy.mockRestore();
    clearInterval(timer);
  });
  clock.mockReturnValue(5);
  setTimer.mock.calls[0]![0]();
  return { load, finish, timer };
}

describe("the examples' fixed-rate load", () => {
  it('sends the requests that became due since the last tick', () => {
    expect([0, 5, 2, 48].map(startLoad(0).tickAfter)).toEqual([1, 1, 0, 10]);
  });

  it('sends at the given rate', () => {
    expect([0, 100].map(startLoad(0, 50).tickAfter)).toEqual([1, 5]);
  });

  it('ticks often enough to skip no request', () => {
    const { tickAfter, tickMs } = startLoad(0);
    expect([0, tickMs].map(tickAfter)).toEqual([1, Math.floor(tickMs / 5)]);
  });

  it('skips requests that are over 100 ms late', () => {
    expect([0, 60_000].map(startLoad(0).tickAfter)).toEqual([1, 21]);
  });

  it('ends each tick even if sending takes longer than the interval between requests', () => {
    expect([0, 0, 0, 0, 0, 0, 0].map(startLoad(10).tickAfter)).toEqual([1, 2, 4, 8, 16, 21, 21]);
  });

  it('clears its timer as soon as it is stopped', () => {
    const { load, timer } = startTwoRequests();
    void load.stop();
    expect(clearInterval).toHaveBeenCalledWith(timer);
  });

  it('waits for the last request in flight when it is stopped', async () => {
    const { load, finish } = startTwoRequests();
    const stopped = load.stop().then(() => 'stopped');
    finish[0]!();
    expect(await Promise.race([stopped, nextTurn().then(() => 'waiting')])).toBe('waiting');
    finish[1]!();
    await stopped;
  });
});
