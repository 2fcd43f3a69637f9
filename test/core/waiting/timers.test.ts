import { describe, expect, it } from 'vitest';
import { onDeadline } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { BusyLoopClock } from '../busy-loop-clock.ts';

describe('onDeadline', () => {
  it('runs the callback only after input that has already arrived is processed', () => {
    const platform = new BusyLoopClock();
    const done: string[] = [];
    onDeadline(platform, 100, () => done.push('judged'));
    platform.advance(100);
    platform.soon(() => done.push('worked on'));
    expect(done).toEqual([]);
    platform.runQueued();
    platform.runQueued();
    expect(done).toEqual(['worked on', 'judged']);
  });

  it('passes the time at which the timer fired, not the time at which the callback runs', () => {
    const platform = new BusyLoopClock();
    let judgedAt = 0;
    onDeadline(platform, 100, (now) => (judgedAt = now));
    platform.advance(100);
    platform.advance(900);
    platform.runQueued();
    platform.runQueued();
    expect(judgedAt).toBe(100);
  });

  it('skips the callback when cancelled, even after the timer has fired', () => {
    const platform = new BusyLoopClock();
    let judged = 0;
    const cancel = onDeadline(platform, 100, () => judged++);
    platform.advance(100);
    platform.runQueued();
    cancel();
    platform.runQueued();
    onDeadline(platform, 100, () => judged++)();
    platform.advance(1000);
    expect(judged).toBe(0);
  });

  it('runs the callback immediately on a virtual clock', () => {
    const clock = new VirtualClock();
    let judged = false;
    onDeadline(clock, 100, () => (judged = true));
    clock.advance(100);
    expect(judged).toBe(true);
  });
});
