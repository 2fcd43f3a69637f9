import { systemClock, type Clock } from 'quorate/core';
import type { Group, StuckRecord } from 'quorate/stream';
import { expect } from 'vitest';

/** The real clock, with a wall time that can jump. A record counts as stuck only after 30 s of wall time. */
export class JumpingClock implements Clock {
  #aheadMs = 0;
  readonly now = (): number => systemClock.now();
  readonly after: Clock['after'] = (ms, callback) => systemClock.after(ms, callback);
  readonly wall = (): number => systemClock.wall() + this.#aheadMs;

  /** Call it once records have failed. Waits until the group is stuck in `count` partitions. */
  async untilStuck(group: Group, count = 1): Promise<readonly StuckRecord[]> {
    this.#aheadMs += 30_000;
    await expect.poll(async () => (await group.status()).stuck, { timeout: 20_000 }).toHaveLength(count);
    return (await group.status()).stuck!;
  }
}
