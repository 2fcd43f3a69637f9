import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { BEAT_MS, Pulse } from '../../../src/io/transport/stream/pulse.js';

it('beats for each until it has had enough, also after a time with nobody', async () => {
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
