import type { Clock } from '../../src/entries/core.ts';

export const YEAR_MS = 365 * 86_400_000;

/** Wraps a clock so that its wall time is skewed by `aheadMs`, which a test can change at any time. */
export function skewedClock(clock: Clock): Clock & { aheadMs: number } {
  const skewed = {
    aheadMs: 0,
    now: () => clock.now(),
    after: (ms: number, callback: () => void) => clock.after(ms, callback),
    wall: (): number => clock.wall() + skewed.aheadMs,
  };
  return skewed;
}
