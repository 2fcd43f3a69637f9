import { describe, expect, it } from 'vitest';
import { nextRandom, seedRandom } from '../../../../src/entries/core.ts';
import { DeadlineQueue } from '../../../../src/traffic/detector/heartbeats/deadline-queue.ts';

describe('DeadlineQueue', () => {
  it('never returns a deadline early, or more than one tick late', () => {
    const random = seedRandom(1);
    const queue = new DeadlineQueue(10);
    const deadlines = Array.from({ length: 5000 }, () => 30_000 * nextRandom(random));
    for (const [index, deadline] of deadlines.entries()) queue.set(index, deadline);
    let taken = 0;
    for (let at = queue.nextAt; at < Infinity; at = queue.nextAt) {
      for (const index of queue.take(at)) {
        expect(at).toBeGreaterThanOrEqual(deadlines[index]!);
        expect(at).toBeLessThan(deadlines[index]! + 10);
        taken++;
      }
    }
    expect(taken).toBe(5000);
  });
});
