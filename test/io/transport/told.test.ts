import { describe, expect, it } from 'vitest';
import { Told } from '../../../src/io/transport/stream/told.js';

describe('LogThrottle', () => {
  it('allows one report per peer and reason, and resets when the peer connects', () => {
    const told = new Told();
    expect([told.isNews('a', 'cluster'), told.isNews('a', 'cluster')]).toEqual([true, false]);
    expect([told.isNews('a', 'version'), told.isNews('b', 'cluster')]).toEqual([true, true]);
    told.connected('a');
    expect([told.isNews('a', 'cluster'), told.isNews('b', 'cluster')]).toEqual([true, false]);
  });

  it('evicts the oldest peer when full', () => {
    const told = new Told(2);
    for (const who of ['a', 'b', 'c']) told.isNews(who, 'cluster');
    expect(told.isNews('b', 'cluster')).toBe(false);
    expect(told.isNews('c', 'cluster')).toBe(false);
    expect(told.isNews('a', 'cluster')).toBe(true);
    expect(told.isNews('b', 'cluster')).toBe(true);
  });
});
