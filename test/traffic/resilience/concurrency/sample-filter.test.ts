import { describe, expect, it } from 'vitest';
import { SampleFilter } from '../../../../src/traffic/resilience/concurrency/sample-filter.ts';

function add(filter: SampleFilter, calls: number, { drops = 0, rttMs = 10, inFlight = 1 } = {}): SampleFilter {
  filter.add({ rttMs, inFlight, dropped: drops > 0 }, { calls, drops });
  return filter;
}

const warmFilter = (): SampleFilter => add(new SampleFilter(), 10_000);

describe('SampleFilter', () => {
  it.each([
    [10, 8, false],
    [10, 10, true],
    [1000, 30, false],
    [1000, 31, true],
  ])(
    'compares drops with recent calls: after %d calls with %d drops, `isDropping` is %s',
    (calls, drops, isDropping) => {
      expect(add(warmFilter(), calls, { drops }).isDropping).toBe(isDropping);
    },
  );

  it('reports drops in the first window, and forgets them after many successes', () => {
    const filter = new SampleFilter();
    expect(add(filter, 10, { drops: 2 }).isDropping).toBe(true);
    expect(add(filter, 10).isDropping).toBe(false);
    expect(add(filter, 300, { drops: 1 }).isDropping).toBe(false);
  });

  it.each([
    [1, 20],
    [150, 100],
  ])('with %d calls in flight, completes a latency measurement round after 3 * %d calls', (inFlight, calls) => {
    const filter = warmFilter();
    for (const rttMs of [10, 20]) {
      expect(add(filter, calls, { inFlight, rttMs }).roundRttMs).toBeUndefined();
      expect(add(filter, 2 * calls, { inFlight, rttMs: 4 * rttMs }).roundRttMs).toBe(3 * rttMs);
    }
  });

  it('leaves the first window and windows with many drops out of its rounds', () => {
    const filter = warmFilter();
    expect(filter.roundRttMs).toBeUndefined();
    const rounds = [2, 4, 100, 1].map((drops) => add(filter, 100, { drops }).roundRttMs);
    expect(rounds).toEqual([10, undefined, undefined, undefined]);
  });

  it('smooths the latency of small windows only', () => {
    const filter = new SampleFilter();
    expect(add(filter, 10).recentRttMs).toBe(10);
    expect(add(filter, 10, { rttMs: 30 }).recentRttMs).toBe(20);
    expect(add(filter, 600, { rttMs: 40 }).recentRttMs).toBe(40);
    expect(add(filter, 15, { rttMs: 80 }).recentRttMs).toBe(50);
  });

  it.each([true, false])(
    "uses a window's latency and drop flag unfiltered if the window has no call counts (dropped: %s)",
    (dropped) => {
      const filter = warmFilter();
      filter.add({ rttMs: 7, inFlight: 1, dropped });
      expect(filter).toMatchObject({ isDropping: dropped, recentRttMs: 7, roundRttMs: dropped ? undefined : 7 });
    },
  );
});
