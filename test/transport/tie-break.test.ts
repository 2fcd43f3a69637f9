import { describe, expect, it } from 'vitest';
import { keepsCurrent, resolveDialRace } from '../../src/transport/stream/peer.ts';

describe('duplicate connection tie-break', () => {
  const run = 'run 1';

  it('keeps the connection dialed by the smaller id after simultaneous dials', () => {
    const [small, large] = [
      { dialer: 'a', incarnation: run },
      { dialer: 'b', incarnation: run },
    ];
    expect(keepsCurrent(small, large, 10, 2000)).toBe(true);
    expect(keepsCurrent(large, small, 10, 2000)).toBe(false);
  });

  it('prefers the new connection if the existing connection is too old to be a dial race', () => {
    expect(keepsCurrent({ dialer: 'a', incarnation: run }, { dialer: 'b', incarnation: run }, 2001, 2000)).toBe(false);
  });

  it('prefers the new connection if it has the same dialer or the peer has restarted', () => {
    expect(keepsCurrent({ dialer: 'a', incarnation: run }, { dialer: 'a', incarnation: run }, 1, 2000)).toBe(false);
    expect(keepsCurrent({ dialer: 'a', incarnation: run }, { dialer: 'b', incarnation: 'run 2' }, 1, 2000)).toBe(false);
  });

  it('defers an inbound connection only if the local node has the smaller id and has sent its hello', () => {
    expect(resolveDialRace('a', 'b', true)).toBe('wait');
    expect(resolveDialRace('a', 'b', false)).toBe('take');
    expect(resolveDialRace('b', 'a', true)).toBe('take');
    expect(resolveDialRace('b', 'a', false)).toBe('take');
  });
});
