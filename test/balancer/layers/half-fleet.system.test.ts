import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { DEAD_SECONDS, simulateHalfFleet, type Protection, type Slice } from './half-fleet.ts';

const [DIES, BACK] = DEAD_SECONDS;
const guide = readFileSync(new URL('../../../docs/guide/layers.md', import.meta.url), 'utf8');

/** The fraction of requests that failed between two times, given in seconds. */
function failedBetween(slices: readonly Slice[], from: number, to: number): number {
  const within = slices.filter(({ at }) => at >= from && at < to);
  const sum = (count: (slice: Slice) => number): number => within.reduce((total, slice) => total + count(slice), 0);
  return sum(({ failed }) => failed) / sum(({ sent }) => sent);
}

const failures = (slices: readonly Slice[]): number => slices.reduce((sum, { failed }) => sum + failed, 0);

const runs = new Map<Protection, Slice[]>();

beforeAll(async () => {
  for (const protection of ['none', 'passive', 'active', 'both'] as const)
    runs.set(protection, await simulateHalfFleet(protection, 1));
});

describe('when half of 100 servers die at once (seed 1)', () => {
  it('half of all requests fail without protection', () => {
    const slices = runs.get('none')!;
    expect(failedBetween(slices, 0, DIES)).toBe(0);
    expect(failedBetween(slices, DIES, BACK)).toBe(0.5);
    expect(failedBetween(slices, BACK, Infinity)).toBe(0);
  });

  it('outlier ejection stops failures within 2 s, but they recur when ejections expire', () => {
    const slices = runs.get('passive')!;
    expect(failedBetween(slices, DIES + 2, DIES + 25)).toBe(0);
    expect(failedBetween(slices, DIES + 25, BACK)).toBeGreaterThan(0);
    expect(failures(slices)).toBeLessThan(2000);
  });

  it('active health checks permanently stop failures within 8 s', () => {
    const slices = runs.get('active')!;
    expect(failedBetween(slices, DIES, DIES + 4)).toBeGreaterThan(0.4);
    expect(failedBetween(slices, DIES + 8, Infinity)).toBe(0);
  });

  it('ejection and health checks together cause the fewest failures', () => {
    const [none, passive, active, both] = [...runs.values()].map(failures);
    expect(both).toBeLessThan(Math.min(none!, passive!, active!));
  });

  it('the guide quotes the simulated failure counts', () => {
    const missing = [...runs.values()]
      .map((slices) => failures(slices).toLocaleString('en'))
      .filter((n) => !guide.includes(` ${n} `));
    expect(missing).toEqual([]);
  });
});
