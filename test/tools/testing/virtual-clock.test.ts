import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const INVALID_DURATIONS = ['5', NaN, -5, Infinity, null, undefined] as readonly unknown[] as readonly number[];

it.each(INVALID_DURATIONS)('`advance` rejects %o and leaves the clock unchanged', (ms) => {
  const clock = new VirtualClock(10);
  let fired = 0;
  clock.after(50, () => fired++);
  expect(() => clock.advance(ms)).toThrow(InvalidOptionError);
  clock.advance(50);
  expect([clock.now(), fired]).toEqual([60, 1]);
});

it.each(INVALID_DURATIONS)('`run` rejects the duration %o', async (ms) => {
  const clock = new VirtualClock(10);
  await expect(clock.run(ms)).rejects.toThrow(InvalidOptionError);
  expect(clock.now()).toBe(10);
});

it.each(['5', NaN, null, undefined] as unknown[] as number[])(
  '`after` rejects %o without affecting other timers',
  (ms) => {
    const clock = new VirtualClock();
    let fired = 0;
    clock.after(50, () => fired++);
    expect(() => clock.after(ms, () => {})).toThrow('it must be a number of milliseconds');
    clock.advance(50);
    expect(fired).toBe(1);
  },
);

it.each([
  [NaN, 0],
  [0, Infinity],
  ['1', 0],
] as [number, number][])('VirtualClock rejects the start time %o with wall time %o', (startMs, wallMs) => {
  expect(() => new VirtualClock(startMs, wallMs)).toThrow(InvalidOptionError);
});

it('VirtualClock never moves backwards when a timer callback makes a nested `advance` call', async () => {
  const clock = new VirtualClock();
  clock.after(1, () => clock.advance(100));
  clock.advance(10);
  expect(clock.now()).toBe(101);
  clock.after(1, () => clock.advance(100));
  await clock.run(10);
  expect(clock.now()).toBe(202);
});

describe('VirtualClock.soon', () => {
  it('runs callbacks once and in order without the clock being advanced', async () => {
    const [clock, called] = [new VirtualClock(), [] as number[]];
    clock.soon(() => (called.push(1), clock.soon(() => called.push(3))));
    clock.soon(() => called.push(2));
    expect(called).toEqual([]);
    await expect.poll(() => called).toEqual([1, 2, 3]);
  });

  it.each(['advance', 'run'] as const)('runs callbacks during `%s`, before more time passes', async (move) => {
    const [clock, times] = [new VirtualClock(), [] as number[]];
    const note = (): void => clock.soon(() => clock.soon(() => times.push(clock.now())));
    note();
    clock.after(3, note);
    clock.after(5, note);
    const moved = clock[move](5);
    if (move === 'run') await moved;
    expect(times).toEqual([0, 3, 5]);
    await clock.run(1);
    expect(times).toHaveLength(3);
  });
});

it.each<[string, (clock: VirtualClock) => unknown]>([
  ['now', (clock) => clock.now()],
  ['wall', (clock) => clock.wall()],
  ['after', (clock) => clock.after(1, () => {})],
  ['soon', (clock) => clock.soon(() => {})],
])('`run` does not advance while a promise chain keeps calling `%s`', async (_, use) => {
  const clock = new VirtualClock();
  const running = clock.run(10);
  for (let turn = 0; turn < 2000; turn++) await (turn % 200 === 0 && use(clock));
  expect(clock.now()).toBe(0);
  await running;
});
