import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { openTestState } from '../../../../src/entries/state/testing.ts';
import { booking, DAY_MS } from './programs.ts';

describe('openTestState', () => {
  it('works with fake timers', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    await using seats = await openTestState(booking);
    await seats.state.hold('1A', 1000);
    await seats.advance(DAY_MS);
    expect(await (await seats.restart()).state.isHeld('1A')).toBe(false);
  });
});

describe('virtual time in openTestState', () => {
  it('allows overlapping calls to `advance`', async () => {
    await using seats = await openTestState(booking);
    const start = seats.clock.wall();
    const sleep = (ms: number) => seats.advance(ms).then(() => seats.clock.wall() - start);
    expect(await Promise.all([sleep(DAY_MS), sleep(10), sleep(0)])).toEqual([DAY_MS, 10, 0]);
  });

  it('skips periodic maintenance during an idle month', async () => {
    await using seats = await openTestState(booking);
    await seats.state.add();
    await seats.advance(30 * DAY_MS);
    expect(seats.replica.node.status().lastIndex).toBeLessThan(500);
  });

  it('`run` advances the clock until the promise settles', async () => {
    await using seats = await openTestState(booking);
    const start = seats.clock.wall();
    await seats.run(sleep(seats.clock, 30 * DAY_MS));
    expect(seats.clock.wall() - start).toBe(30 * DAY_MS);
  });

  it('`run` times out a promise that never settles, excluding time spent in `advance`', async () => {
    await using seats = await openTestState(booking);
    const start = seats.clock.wall();
    const never = seats.run(new Promise(() => {}), { timeoutMs: 1000 }).catch((error: unknown) => error);
    await seats.advance(5000);
    expect(await never).toMatchObject({ code: 'timeout', message: expect.stringContaining('1000 ms') });
    expect(seats.clock.wall() - start).toBeCloseTo(6000, 2);
    await expect(seats.run(new Promise(() => {}))).rejects.toMatchObject({ code: 'timeout' });
  });
});
