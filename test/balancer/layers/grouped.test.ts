import { describe, expect, it } from 'vitest';
import { ConsistentHashing, replaceNodes, RoundRobin, type Balancer } from 'quorate/balancer';
import { Group } from '../../../src/balancer/layers/group.ts';
import { ConnectionLimits, PreferLocal, PriorityLevels, TwoLevels } from 'quorate/balancer/layers';
import { OverloadedError } from 'quorate/core';
import { DOWN } from '../../../src/balancer/reasons.ts';

function setUp() {
  const inner = new RoundRobin();
  const group = new Group('zone', inner);
  for (const node of ['a', 'b', 'c']) group.add(node, 3, 0, 0.5);
  return { group, available: () => inner.nodes.filter((node) => inner.stateOf(node)?.available) };
}

describe('a group', () => {
  it('counts each server once, by its latest weight and availability', () => {
    const { group } = setUp();
    group.add('a', 5, 0, 0.25);
    group.add('b', 0, 0);
    group.setReasons('c', DOWN);
    group.remove('b');
    expect([group.hosts, group.available, group.ready, group.availableWeight]).toEqual([2, 1, 0.25, 5]);
  });

  it('uses unavailable servers only in panic mode', () => {
    const { group, available } = setUp();
    group.setReasons('a', DOWN);
    group.panics = true;
    group.setReasons('b', DOWN);
    group.add('d', 1, DOWN);
    expect(available()).toEqual(['a', 'b', 'c', 'd']);
    group.panics = false;
    expect(available()).toEqual(['c']);
  });
});

describe('full groups', () => {
  const make = () => new ConsistentHashing<void>([], { key: () => undefined, maxInFlight: 1 });

  it('`pick` throws OverloadedError even if the last group is down rather than full', () => {
    const levels = new PriorityLevels({ make, priorityOf: Number, waitWhenFull: false, random: () => 0 });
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

describe('with a hashing strategy', () => {
  const make = (): Balancer<string> => new ConsistentHashing([], { key: (key: string) => key });
  const zoneOf = (node: string): string => node[0]!;
  const nodes = ['a1', 'a2', 'b1', 'b2'];
  const placement = (balancer: Balancer<string>) =>
    Array.from({ length: 100 }, (_, i) => balancer.pick(`key-${i}`).node);

  it.each([
    ['PriorityLevels', () => new PriorityLevels({ make, priorityOf: (node) => Number(zoneOf(node) === 'b') })],
    ['PreferLocal', () => new PreferLocal({ make, zone: 'a', zoneOf })],
  ])('%s keeps each key on one server while load is split', (_, create) => {
    const balancer = create();
    replaceNodes(balancer, nodes);
    balancer.setAvailable('a1', false);
    expect(new Set(placement(balancer)).size).toBe(3);
    expect(placement(balancer)).toEqual(placement(balancer));
  });

  it('PriorityLevels splits requests without a key at random', () => {
    const draws = [0.1, 0.9];
    const priorityOf = (node: string): number => Number(zoneOf(node) === 'b');
    const balancer = new PriorityLevels({ make, priorityOf, random: () => draws.shift()! });
    replaceNodes(balancer, nodes);
    balancer.setAvailable('a1', false);
    expect([1, 2].map(() => zoneOf(balancer.pick('').node))).toEqual([...'ab']);
  });

  it('nested layers choose their groups independently', () => {
    const zones = () => new PreferLocal({ make, zone: '0', zoneOf: (node) => node[1]! });
    const balancer = new PriorityLevels({ make: zones, priorityOf: (node) => Number(node[0]) });
    for (const node of ['00', '01', '10', '11']) {
      balancer.add(node);
      balancer.add(`${node}-down`);
      balancer.setAvailable(`${node}-down`, false);
    }
    expect(new Set(placement(balancer)).size).toBe(4);
  });

  it('PreferLocal with `waitWhenFull: false` keeps each key on one server while the local zone is full', () => {
    const balancer = new ConnectionLimits(new PreferLocal({ waitWhenFull: false, make, zone: 'a', zoneOf }), {
      maxPerNode: 200,
    });
    replaceNodes(balancer, [...'abc']);
    for (let i = 0; i < 200; i++) balancer.pickNode('a');
    expect(placement(balancer)).toEqual(placement(balancer));
  });

  it('TwoLevels keeps keys in their groups after a server fails, even if a layer wraps its hashing `groups` balancer', () => {
    const groups = new ConnectionLimits(make(), { maxPerNode: 1000 });
    const balancer = new TwoLevels({ make, groups, groupOf: zoneOf });
    replaceNodes(balancer, nodes);
    const before = placement(balancer).map(zoneOf);
    balancer.setAvailable('a1', false);
    expect(placement(balancer).map(zoneOf)).toEqual(before);
  });

  it("TwoLevels moves only a failed server's keys", () => {
    const balancer = new TwoLevels({ make, groups: make(), groupOf: zoneOf });
    replaceNodes(balancer, nodes);
    const before = placement(balancer);
    balancer.setAvailable('a1', false);
    expect(placement(balancer)).toEqual(before.map((node) => (node === 'a1' ? 'a2' : node)));
  });
});
