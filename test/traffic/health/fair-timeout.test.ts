import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { onFairTimeout } from '../../../src/traffic/health/fair-timeout.ts';
import { BusyLoop } from './busy-loop.ts';

/** Returns how many event loop turns of `turnMs` each pass before the timeout fires. */
async function turnsUntil(timeoutMs: number, turnMs: number): Promise<number> {
  const loop = new BusyLoop();
  let expired = false;
  onFairTimeout(loop, timeoutMs, () => (expired = true));
  for (let turns = 1; ; turns++) {
    await loop.turn(turnMs);
    if (expired) return turns;
  }
}

it('`onFairTimeout` fires on time when the event loop is not blocked', async () => {
  expect(await turnsUntil(1000, 1)).toBeGreaterThanOrEqual(1000);
  expect(await turnsUntil(1000, 1)).toBeLessThan(1020);
});

it('`onFairTimeout` waits at least eight event loop turns when the event loop is blocked', async () => {
  expect(await turnsUntil(100, 10_000)).toBeGreaterThanOrEqual(8);
});

it('`onFairTimeout` still fires when every event loop turn is blocked', async () => {
  expect(await turnsUntil(100, 10_000)).toBeLessThan(20);
});

it('a cancelled timeout never fires, even if an I/O callback cancels it in the same turn', async () => {
  const loop = new BusyLoop();
  const cancel = onFairTimeout(loop, 100, () => expect.fail('it ended'));
  for (let turn = 0; turn < 5; turn++) await loop.turn(1000);
  await loop.turn(1000, cancel);
  for (let turn = 0; turn < 20; turn++) await loop.turn(1000);
});

it.each(Array.from({ length: 20 }, (_, i) => i / 7))(
  '`onFairTimeout` does not busy-loop when the clock starts at the fractional time %d',
  async (startMs) => {
    const clock = new VirtualClock(startMs);
    const after = vi.spyOn(clock, 'after');
    after.mockImplementation((ms, callback) => {
      if (after.mock.calls.length > 100) throw new Error('it waits again and again for no time at all');
      return VirtualClock.prototype.after.call(clock, ms, callback);
    });
    const expire = vi.fn();
    onFairTimeout(clock, 300, expire);
    await clock.run(301);
    expect(expire).toHaveBeenCalledOnce();
  },
);
