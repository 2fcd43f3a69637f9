import { describe, expect, it } from 'vitest';
import { onDeadline } from '../../../src/base/waiting/index.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { Platform } from '../core/platform.js';

describe('onDeadline', () => {
  it('runs the callback only after input that has already arrived is processed', () => {
    const platform = new Platform();
    const done: string[] = [];
    onDeadline(platform, 100, () => done.push('judged'));
    platform.advance(100);
    platform.soon(() => done.push('worked on'));
    expect(done).toEqual([]);
    platform.turn();
    platform.turn();
    expect(done).toEqual(['worked on', 'judged']);
  });

  it('passes the time at which the timer fired, not the time at which the callback runs', () => {
    const platform = new Platform();
    let judgedAt = 0;
    onDeadline(platform, 100, (now) => (judgedAt = now));
    platform.advance(100);
    platform.advance(900);
    platform.turn();
    platform.turn();
    expect(judgedAt).toBe(100);
  });

  it('skips the callback when cancelled, even after the timer has fired', () => {
    const platform = new Platform();
    let judged = 0;
    const cancel = onDeadline(platform, 100, () => judged++);
    platform.advance(100);
    platform.turn();
    cancel();
    platform.turn();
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
