import { describe, expect, it } from 'vitest';
import { wallForDueTimes } from '../../src/clock/due-time.ts';
import { SteadyWallClock } from '../../src/clock/steady.ts';
import type { Clock } from '../../src/core/clock.ts';

const steadyWall = (clock: Clock) => {
  const wall = new SteadyWallClock(clock);
  return () => wall.read();
};

/** Given the wall clock's error at each monotonic time, returns the error of each reading. */
function readingErrors(offsets: Record<number, number>, make = steadyWall): number[] {
  const start = 1_700_000_000_123;
  let now = 0;
  const read = make({ now: () => 77 + now, wall: () => start + now + (offsets[now] ?? 0), after: () => () => {} });
  read();
  return Object.keys(offsets).map((time) => {
    now = Number(time);
    return read() - start - now;
  });
}

describe('a steady wall clock', () => {
  it('accepts repeated clock jumps of up to one second each without delay', () => {
    expect(readingErrors({ 1: 1000, 2: 2000, 3: 3000 })).toEqual([1000, 2000, 3000]);
  });

  it.each([1001, -1001])('accepts a jump of %i ms once it has lasted 5 s', (ms) => {
    expect(readingErrors({ 10: ms, 5009: ms, 5010: ms, 5011: ms })).toEqual([0, 0, ms, ms]);
  });

  it('restarts the 5 s wait after a second jump', () => {
    expect(readingErrors({ 10: 9000, 4000: 3000, 8999: 3000, 9000: 3000 })).toEqual([0, 0, 0, 3000]);
  });

  it('restarts the 5 s wait when a clock jump is reverted and later recurs', () => {
    expect(readingErrors({ 10: 9000, 20: 0, 8000: 9000 })).toEqual([0, 0, 0]);
  });
});

it('`wallForDueTimes` accepts a backward clock jump immediately, but not a forward jump', () => {
  expect(readingErrors({ 10: 9000, 20: -9000 }, wallForDueTimes)).toEqual([0, -9000]);
});
