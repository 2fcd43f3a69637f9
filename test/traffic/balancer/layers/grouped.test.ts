import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { Group } from '../../../../src/traffic/balancer/layers/grouped.js';

function setUp() {
  const inner = new RoundRobin();
  const group = new Group('zone', inner);
  for (const node of ['a', 'b', 'c']) group.add(node, 3, true, 0.5);
  return { group, available: () => inner.nodes.filter((node) => inner.stateOf(node)?.available) };
}

describe('a group', () => {
  it('counts each server once, by what it was last told', () => {
    const { group } = setUp();
    group.add('a', 5, true, 0.25);
    group.add('b', 0, true);
    group.setAvailable('c', false);
    group.remove('b');
    expect([group.hosts, group.available, group.ready, group.availableWeight]).toEqual([2, 1, 0.25, 5]);
  });

  it('uses servers that are down only while it panics, whenever they went down', () => {
    const { group, available } = setUp();
    group.setAvailable('a', false);
    group.panics = true;
    group.setAvailable('b', false);
    group.add('d', 1, false);
    expect(available()).toEqual(['a', 'b', 'c', 'd']);
    group.panics = false;
    expect(available()).toEqual(['c']);
  });
});
