import { expect, it } from 'vitest';
import { Timeline } from '../../../../src/tools/testing/state/timeline.ts';
import { DAY_MS } from './programs.ts';

function runUntil(timeline: Timeline, limit: number): void {
  while (timeline.step(limit, true));
}

it('`Timeline` skips idle time without heartbeat timers observing a gap', () => {
  const timeline = new Timeline(0, 1000);
  const clock = timeline.protocolClock;
  const beats: number[] = [];
  const beat = (): void => void (beats.push(clock.now()), clock.after(100, beat));
  beat();
  runUntil(timeline, 30 * DAY_MS);
  expect(timeline.clock.now()).toBe(30 * DAY_MS);
  expect(beats.length).toBeLessThan(3000);
  expect(beats).toEqual(beats.map((_, at) => 100 * at));
});

it.each([1, 30_000, 60_000, 60_001, DAY_MS])('`Timeline` fires a repeating %i ms timer on schedule', (everyMs) => {
  const timeline = new Timeline(0, 1000);
  const times: number[] = [];
  const job = (): void => {
    times.push(timeline.clock.now());
    timeline.recordActivity();
    timeline.stateClock.after(everyMs, job);
  };
  job();
  runUntil(timeline, 20 * everyMs);
  expect(times).toEqual(Array.from({ length: 21 }, (_, at) => at * everyMs));
});

it('`Timeline` fires a short timer on schedule after a long idle period', () => {
  const timeline = new Timeline(0, 1000);
  const { stateClock: clock } = timeline;
  let firedAt = 0;
  clock.after(DAY_MS, () => clock.after(20_000, () => (firedAt = clock.now())));
  runUntil(timeline, 2 * DAY_MS);
  expect(firedAt).toBe(DAY_MS + 20_000);
});

it('`Timeline` advances even for a delay below floating-point precision', () => {
  const timeline = new Timeline(0, 1000);
  runUntil(timeline, DAY_MS);
  timeline.clock.after(1e-12, () => {});
  timeline.step(Infinity, false);
  expect(timeline.clock.now()).toBeGreaterThan(DAY_MS);
});
