import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { ConnectionLimits, HealthGate, OutlierEjection, PreferLocal, PriorityLevels } from 'quorate/balancer/layers';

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

  it('gives a retry an unhealthy server in panic mode while the server that it has tried is full', () => {
    const make = () => new PriorityLevels({ make: () => new RoundRobin(), priorityOf: () => 0 });
    const gate = new HealthGate(new PreferLocal({ make, zone: 'z', zoneOf: () => 'z' }));
    const balancer = new ConnectionLimits(gate, { maxPerNode: 1 });
    for (const node of 'abc') balancer.add(node);
    for (const node of 'bc') gate.setHealthy(node, false);
    balancer.pickNode('a');
    expect(balancer.pick(undefined, { excluded: new Set('ab') }).node).toBe('c');
  });
});
