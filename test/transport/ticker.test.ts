import { expect, it } from 'vitest';
import { VirtualClock } from '../../src/entries/testing.ts';
import { TICK_MS, Ticker } from '../../src/transport/stream/ticker.ts';

it('`Ticker` calls each subscriber until it returns false, and restarts after an idle period', async () => {
  const clock = new VirtualClock();
  const pulse = new Ticker(clock);
  for (let round = 0; round < 2; round++) {
    const beats: number[] = [];
    for (const times of [1, 3, 2]) {
      let left = times;
      pulse.add({ tick: () => (beats.push(times), --left > 0) });
    }
    await clock.run(1.5 * TICK_MS);
    expect(beats.splice(0)).toEqual([1, 3, 2]);
    await clock.run(5 * TICK_MS);
    expect(beats).toEqual([3, 2, 3]);
  }
});
