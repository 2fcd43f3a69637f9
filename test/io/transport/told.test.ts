import { describe, expect, it } from 'vitest';
import { LogThrottle } from '../../../src/io/transport/stream/log-throttle.js';

describe('LogThrottle', () => {
  it('allows one report per peer and reason, and resets when the peer connects', () => {
    const told = new LogThrottle();
    expect([told.shouldReport('a', 'cluster'), told.shouldReport('a', 'cluster')]).toEqual([true, false]);
    expect([told.shouldReport('a', 'version'), told.shouldReport('b', 'cluster')]).toEqual([true, true]);
    told.connected('a');
    expect([told.shouldReport('a', 'cluster'), told.shouldReport('b', 'cluster')]).toEqual([true, false]);
  });

  it('evicts the oldest peer when full', () => {
    const told = new LogThrottle(2);
    for (const who of ['a', 'b', 'c']) told.shouldReport(who, 'cluster');
    expect(told.shouldReport('b', 'cluster')).toBe(false);
    expect(told.shouldReport('c', 'cluster')).toBe(false);
    expect(told.shouldReport('a', 'cluster')).toBe(true);
    expect(told.shouldReport('b', 'cluster')).toBe(true);
  });
});
