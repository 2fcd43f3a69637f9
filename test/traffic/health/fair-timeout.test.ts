import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.js';
import { onFairTimeout } from '../../../src/traffic/health/fair-timeout.js';
import { BusyLoop } from './busy-loop.js';

/** In which turn of a loop, each of which takes so long, a time is up. */
async function turnsUntil(timeoutMs: number, turnMs: number): Promise<number> {
  const loop = new BusyLoop();
  let expired = false;
  onFairTimeout(loop, timeoutMs, () => (expired = true));
  for (let turns = 1; ; turns++) {
    await loop.turn(turnMs);
    if (expired) return turns;
  }
}

it('ends on time in a process that has time', async () => {
  expect(await turnsUntil(1000, 1)).toBeGreaterThanOrEqual(1000);
  expect(await turnsUntil(1000, 1)).toBeLessThan(1020);
});

it('leaves an answer that takes several turns its turns, however long each is blocked', async () => {
  expect(await turnsUntil(100, 10_000)).toBeGreaterThanOrEqual(8);
});

it('ends in a process that is always busy, too', async () => {
  expect(await turnsUntil(100, 10_000)).toBeLessThan(20);
});

it('never ends once it is cancelled, also by what arrives in the same turn', async () => {
  const loop = new BusyLoop();
  const cancel = onFairTimeout(loop, 100, () => expect.fail('it ended'));
  for (let turn = 0; turn < 5; turn++) await loop.turn(1000);
  await loop.turn(1000, cancel);
  for (let turn = 0; turn < 20; turn++) await loop.turn(1000);
});

it.each(Array.from({ length: 20 }, (_, i) => i / 7))(
  'ends on a clock whose times are fractions, from %d on',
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
