import { describe, expect, it } from 'vitest';
import { ConsistentHashing, RoundRobin } from 'quorate/balancer';
import { Group } from '../../../../src/traffic/balancer/layers/grouped.js';
import { PriorityLevels, TwoLevels } from 'quorate/balancer/layers';
import { OverloadedError } from 'quorate/core';

function setUp() {
  const inner = new RoundRobin();
  const group = new Group('zone', inner);
  for (const node of ['a', 'b', 'c']) group.add(node, 3, true, 0.5);
  return { group, available: () => inner.nodes.filter((node) => inner.stateOf(node)?.available) };
}

describe('a group', () => {
  it('counts each server once, by its latest weight and availability', () => {
    const { group } = setUp();
    group.add('a', 5, true, 0.25);
    group.add('b', 0, true);
    group.setAvailable('c', false);
    group.remove('b');
    expect([group.hosts, group.available, group.ready, group.availableWeight]).toEqual([2, 1, 0.25, 5]);
  });

  it('uses unavailable servers only in panic mode', () => {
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

describe('full groups', () => {
  const make = () => new ConsistentHashing<void>([], { key: () => undefined, maxInFlight: 1 });

  it('`pick` throws OverloadedError even if the last group is down rather than full', () => {
    const levels = new PriorityLevels({ make, priorityOf: Number, panicThreshold: 0, random: () => 0 });
    for (const node of '012') levels.add(node);
    levels.setAvailable('2', false);
    expect([levels.pick().node, levels.pick().node]).toEqual(['0', '1']);
    expect(() => levels.pick()).toThrow(OverloadedError);
  });

  it('requests never spill into a group of weight 0, however many groups are full', () => {
    const levels = new TwoLevels({
      make,
      groups: new RoundRobin(),
      groupOf: String,
      weightOf: (group) => (group === 'x' ? 0 : 1),
    });
    for (const node of 'abcdefghixy') levels.add(node);
    for (const node of 'abcdefghi') levels.pickNode(node);
    expect(levels.pick().node).toBe('y');
    expect(() => levels.pick()).toThrow(OverloadedError);
  });
});
