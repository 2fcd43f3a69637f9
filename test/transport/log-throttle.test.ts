import { describe, expect, it } from 'vitest';
import { LogThrottle } from '../../src/transport/stream/log-throttle.ts';

describe('LogThrottle', () => {
  it('allows one report per peer and reason, and resets when the peer connects', () => {
    const throttle = new LogThrottle();
    expect([throttle.shouldReport('a', 'cluster'), throttle.shouldReport('a', 'cluster')]).toEqual([true, false]);
    expect([throttle.shouldReport('a', 'version'), throttle.shouldReport('b', 'cluster')]).toEqual([true, true]);
    throttle.connected('a');
    expect([throttle.shouldReport('a', 'cluster'), throttle.shouldReport('b', 'cluster')]).toEqual([true, false]);
  });

  it('evicts the oldest peer when full', () => {
    const throttle = new LogThrottle(2);
    for (const peer of ['a', 'b', 'c']) throttle.shouldReport(peer, 'cluster');
    expect(throttle.shouldReport('b', 'cluster')).toBe(false);
    expect(throttle.shouldReport('c', 'cluster')).toBe(false);
    expect(throttle.shouldReport('a', 'cluster')).toBe(true);
    expect(throttle.shouldReport('b', 'cluster')).toBe(true);
  });
});
