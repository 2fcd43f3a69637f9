import { describe, expect, it } from 'vitest';
import { aimd, ConcurrencyLimiter, gradient2, type ConcurrencyAlgorithm, vegas } from 'quorate/resilience';
import { nextLimit } from '../../../../src/traffic/resilience/concurrency/algorithm.ts';

const busy = { inFlight: 1000, dropped: false };

/** The latency of a server that handles `capacity` concurrent calls in 10 ms each, and queues the rest. */
function latencyOf(calls: number, capacity: number): number {
  return 10 * Math.max(1, calls / capacity);
}

function settle(algorithm: ConcurrencyAlgorithm, capacity: number, windows: number): number[] {
  return Array.from({ length: windows }, () => {
    const inFlight = Math.floor(algorithm.limit);
    algorithm.update({ rttMs: latencyOf(inFlight, capacity), inFlight, dropped: false });
    return algorithm.limit;
  });
}

describe('vegas', () => {
  it.each([
    [20, [26, 21, 20, 19]],
    [100, [112, 100, 98, 98]],
  ])('moves a limit of %d to %o for RTTs of 10, 11, 12 and 15 ms, with a minimum RTT of 10 ms', (initial, limits) => {
    const after = [10, 11, 12, 15].map((rttMs) => {
      const algorithm = vegas({ initial, min: 1 });
      algorithm.update({ rttMs: 10, inFlight: 0, dropped: false });
      algorithm.update({ rttMs, ...busy });
      return algorithm.limit;
    });
    expect(after).toEqual(limits);
  });

  it("converges to the server's capacity, and adapts when the capacity drops", () => {
    const algorithm = vegas({ random: () => 0 });
    const recentMedian = (limits: readonly number[]): number => limits.slice(-100).sort((a, b) => a - b)[50]!;
    expect(recentMedian(settle(algorithm, 100, 400))).toBeGreaterThan(95);
    expect(algorithm.limit).toBeLessThan(120);
    expect(recentMedian(settle(algorithm, 30, 3000))).toBeLessThan(40);
  });

  it("keeps its limit near the server's capacity during a long run", () => {
    const limits = settle(vegas({ random: () => 0.5 }), 100, 50_000);
    expect(Math.max(...limits)).toBeLessThan(125);
  });
});

describe('gradient2', () => {
  it.each([
    [10, 100.8],
    [20, 95.8],
    [30, 90.8],
  ])('with a long-term RTT of 10 ms and a current RTT of %d ms, moves a limit of 100 to %d', (shortMs, limit) => {
    expect(nextLimit(100, 10, shortMs)).toBeCloseTo(limit);
  });

  it('lowers the limit while calls become slower, and raises it again', () => {
    const algorithm = gradient2({ initial: 100 });
    for (let i = 0; i < 100; i++) algorithm.update({ rttMs: 10, inFlight: 0, dropped: false });
    for (let i = 0; i < 10; i++) algorithm.update({ rttMs: 50, ...busy });
    expect(algorithm.limit).toBeLessThan(60);
    for (let i = 0; i < 100; i++) algorithm.update({ rttMs: 10, ...busy });
    expect(algorithm.limit).toBeGreaterThan(100);
  });

  it('lowers the limit by 10 % after a drop', () => {
    const algorithm = gradient2({ initial: 100 });
    algorithm.update({ rttMs: 10, inFlight: 100, dropped: true });
    expect(algorithm.limit).toBe(90);
  });
});

describe('aimd', () => {
  it('adds 1 after a good window and subtracts 10 % after a bad window, within its bounds', () => {
    const algorithm = aimd({ initial: 21, max: 23 });
    const after = (sample: { rttMs?: number; dropped?: boolean }): number => {
      algorithm.update({ rttMs: 10, ...busy, ...sample });
      return algorithm.limit;
    };
    expect([after({}), after({}), after({})]).toEqual([22, 23, 23]);
    expect([after({ dropped: true }), after({ rttMs: 5001 }), after({})]).toEqual([20, 20, 21]);
  });
});

it.each([aimd, vegas, gradient2])('%o does not raise the limit while less than half of it is used', (algorithm) => {
  const one = algorithm({ initial: 100 });
  for (let i = 0; i < 100; i++) one.update({ rttMs: 10, inFlight: 49, dropped: false });
  expect(one.limit).toBe(100);
  one.update({ rttMs: 10, inFlight: 50, dropped: false });
  expect(one.limit).toBeGreaterThan(100);
});

it('vegas lowers its limit after drops, down to min', () => {
  const algorithm = vegas({ initial: 12, min: 10 });
  const limits = [1, 2, 3].map(() => (algorithm.update({ rttMs: 10, inFlight: 12, dropped: true }), algorithm.limit));
  expect(limits).toEqual([11, 10, 10]);
});

function limitAfter(algorithm: ConcurrencyAlgorithm, windows: number, sample: object = {}): number {
  for (let i = 0; i < windows; i++) algorithm.update({ rttMs: 10, ...busy, inFlight: 10_000, ...sample });
  return algorithm.limit;
}

describe.each([aimd, vegas, gradient2])('limit bounds of %o', (make) => {
  it('grows only up to `max`, which defaults to at least `initial`', () => {
    expect([limitAfter(make({ max: 23 }), 10), limitAfter(make({ initial: 1500 }), 10)]).toEqual([23, 1500]);
  });

  it('shrinks only down to `min`, which defaults to at most `initial`', () => {
    expect([make({ min: 17 }), make({ initial: 7 })].map((one) => limitAfter(one, 10, { dropped: true }))).toEqual([
      17, 7,
    ]);
  });
});

it('aimd lowers the limit by 10 % after a window slower than `timeoutMs`', () => {
  expect([70, 71].map((rttMs) => limitAfter(aimd({ initial: 55, timeoutMs: 70 }), 1, { rttMs }))).toEqual([56, 49]);
});

describe('gradient2 with slow calls', () => {
  it('does not lower the limit below `min`', () => {
    const algorithm = gradient2({ initial: 100, min: 95 });
    limitAfter(algorithm, 100, { inFlight: 0 });
    expect(limitAfter(algorithm, 3, { rttMs: 100 })).toBe(95);
  });

  it('lowers its limit again soon after an overload', () => {
    const algorithm = gradient2({ initial: 100 });
    limitAfter(algorithm, 600, { rttMs: 100, inFlight: 0 });
    limitAfter(algorithm, 50, { inFlight: 0 });
    expect(limitAfter(algorithm, 1, { rttMs: 100 })).toBeCloseTo(90.8);
  });

  it('adapts to a permanently higher latency, even after a long run', () => {
    const algorithm = gradient2({ initial: 100 });
    limitAfter(algorithm, 3000, { inFlight: 0 });
    limitAfter(algorithm, 600, { rttMs: 30, inFlight: 0 });
    expect(limitAfter(algorithm, 1, { rttMs: 30 })).toBeCloseTo(100.8);
  });
});

describe('small concurrency limits', () => {
  it('vegas still grows from a limit of 3', () => {
    expect(limitAfter(vegas({ initial: 3 }), 1)).toBe(9);
  });

  it('vegas does not halve a limit of 1 to 0', () => {
    expect(limitAfter(vegas({ initial: 1, max: 1, random: () => 0 }), 15)).toBe(1);
  });

  it('ConcurrencyLimiter admits one call when a custom limit is below 1', () => {
    const limiter = new ConcurrencyLimiter({ algorithm: { limit: 0.5, update() {} } });
    expect([limiter.enter(), limiter.enter()]).toEqual([true, false]);
  });
});

it('vegas raises its limit only after enough calls to measure the unloaded latency', () => {
  const algorithm = vegas({ initial: 5 });
  const limits = Array.from({ length: 7 }, () => {
    algorithm.update({ rttMs: 10, inFlight: 5, dropped: false }, { calls: 10, drops: 0 });
    return algorithm.limit;
  });
  expect(limits).toEqual([5, 5, 5, 5, 5, 5, 11]);
});

/** Adds a window that fills the limit and completes a round, unless the options say otherwise. */
function addWindow(algorithm: ConcurrencyAlgorithm, { rttMs = 10, calls = 1000, drops = 0, used = 1 } = {}): number {
  algorithm.update({ rttMs, inFlight: used * algorithm.limit, dropped: drops > 0 }, { calls, drops });
  return Math.floor(algorithm.limit);
}

it.each([
  ['grows by half while the limit is full', [{}, {}], [152, 200]],
  ['grows slowly while the limit is not full', [{ used: 0.8 }], [101]],
  ['grows slowly until a round ends', [{ calls: 10 }, {}], [101, 153]],
  ['grows slowly after drops', [{ drops: 100 }, {}], [90, 93]],
  ['ignores a few drops', [{ drops: 10 }], [152]],
  ['undoes growth that only adds latency', [{}, { rttMs: 15 }, {}, {}], [152, 90, 90, 93]],
])('gradient2 %s', (_, windows, limits) => {
  const algorithm = gradient2({ initial: 100 });
  addWindow(algorithm);
  expect(windows.map((window) => addWindow(algorithm, window))).toEqual(limits);
});

it.each([
  ['halves its limit for two whole rounds', [{ calls: 10 }, {}, { calls: 10 }, {}], [5, 5, 5, 10]],
  ['stops measuring when calls are dropped', [{ drops: 100 }], [9]],
  ['ignores a few drops', [{ drops: 10 }, {}, { drops: 10 }], [5, 10, 10]],
  ['adopts a higher latency', [{}, { rttMs: 100 }, { rttMs: 100 }], [5, 10, 10]],
])('vegas, when it measures the unloaded latency again, %s', (_, windows, limits) => {
  const algorithm = vegas({ min: 1, max: 10, random: () => 0 });
  for (let i = 0; i <= 150; i++) addWindow(algorithm);
  expect(windows.map((window) => addWindow(algorithm, window))).toEqual(limits);
});

it("ConcurrencyLimiter passes each window's counts to its algorithm", () => {
  const seen: unknown[] = [];
  const algorithm: ConcurrencyAlgorithm = {
    limit: 1,
    update: ({ dropped }, counts) => void seen.push({ dropped, ...counts }),
  };
  const limiter = new ConcurrencyLimiter({ algorithm, minCalls: 3, windowMs: 0 });
  for (let i = 0; i < 6; i++) if (limiter.enter()) limiter.leave(10, i < 2 ? 'dropped' : 'succeeded');
  expect(seen).toEqual([
    { dropped: true, calls: 3, drops: 2 },
    { dropped: false, calls: 3, drops: 0 },
  ]);
});

it('gradient2 lowers its limit when a steady latency doubles', () => {
  const algorithm = gradient2({ initial: 100 });
  limitAfter(algorithm, 100, { inFlight: 0 });
  expect(limitAfter(algorithm, 1, { rttMs: 20 })).toBeCloseTo(96, 0);
});
