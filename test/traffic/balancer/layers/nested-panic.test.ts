import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { OutlierEjection, PreferLocal, PriorityLevels } from 'quorate/balancer/layers';

describe('PriorityLevels inside another grouping layer', () => {
  it('leaves an ejected server as the last resort when the other server is down', () => {
    const make = () => new PriorityLevels({ make: () => new RoundRobin(), priorityOf: () => 0 });
    const balancer = new OutlierEjection(new PreferLocal({ make, zone: 'a', zoneOf: (node) => node }), {
      now: () => 0,
    });
    for (const node of 'ab') balancer.add(node);
    for (let i = 0; i < 5; i++) balancer.pickNode('b')!.done({ failed: true });
    balancer.setAvailable('a', false);
    expect(balancer.isEjected('b')).toBe(true);
    expect(balancer.pick().node).toBe('b');
  });
});
