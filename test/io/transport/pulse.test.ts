import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { BEAT_MS, Pulse } from '../../../src/io/transport/stream/pulse.js';

it('ticks each subscriber until it returns false, and restarts after an idle period', async () => {
  const clock = new VirtualClock();
  const pulse = new Pulse(clock);
  for (let round = 0; round < 2; round++) {
    const beats: number[] = [];
    for (const times of [1, 3, 2]) {
      let left = times;
      pulse.add({ beat: () => (beats.push(times), --left > 0) });
    }
    await clock.run(1.5 * BEAT_MS);
    expect(beats.splice(0)).toEqual([1, 3, 2]);
    await clock.run(5 * BEAT_MS);
    expect(beats).toEqual([3, 2, 3]);
  }
});
