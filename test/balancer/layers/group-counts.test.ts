import { describe, expect, it } from 'vitest';
import { Group } from '../../../src/balancer/layers/group.ts';
import { DOWN, DRAINED, EJECTED, FULL } from '../../../src/balancer/reasons.ts';
import { RoundRobin } from '../../../src/balancer/round-robin.ts';

function groupOf(nodes: string): Group<number, void> {
  const group = new Group<number, void>(0, new RoundRobin());
  for (const node of nodes) group.add(node, 2, 0);
  return group;
}

describe.each([
  ['full', FULL, { hosts: 2, available: 2, availableWeight: 4 }, false],
  ['ejected', EJECTED, { hosts: 2, available: 1, availableWeight: 2 }, true],
  ['down', DOWN, { hosts: 2, available: 1, availableWeight: 2 }, true],
  ['down and full', DOWN | FULL, { hosts: 2, available: 1, availableWeight: 2 }, false],
  ['drained', DRAINED, { hosts: 1, available: 1, availableWeight: 2 }, false],
])('a group with a server that is %s', (_, reasons, counts, isUsedInPanic) => {
  it('updates its server counts and weights, and `setReasons` returns whether its health changed', () => {
    const group = groupOf('ab');
    expect(group.setReasons('a', reasons)).toBe(reasons !== FULL);
    expect(group).toMatchObject({ ...counts, totalWeight: 4 });
    expect(group.setReasons('a', 0)).toBe(reasons !== FULL);
  });

  it(`${isUsedInPanic ? 'uses' : 'skips'} it in panic mode, whenever it got that state`, () => {
    const group = groupOf('ab');
    const usable = (): string[] => [...'abc'].filter((node) => group.balancer.pickNode(node));
    group.setReasons('a', reasons);
    group.panics = true;
    group.setReasons('b', reasons);
    group.add('c', 1, reasons);
    expect(usable()).toEqual(isUsedInPanic ? [...'abc'] : []);
    group.panics = false;
    expect(usable()).toEqual([]);
  });
});

describe("a group's `ready` count", () => {
  it('grows gradually during slow start if all servers are new', () => {
    const group = groupOf('');
    group.add('a', 1, 0, 0.25);
    expect(group.ready).toBe(0.25);
  });

  it.each([
    ['in full if it has only been full', FULL, 2],
    ['as a fraction if it has been down', DOWN, 1.25],
  ])('includes a server in slow start %s', (_, reasons, ready) => {
    const group = groupOf('ab');
    group.setReasons('a', reasons);
    group.setReasons('a', 0);
    group.add('a', 1, 0, 0.25);
    expect(group.ready).toBe(ready);
  });

  it("is scaled so that adding new servers does not lower the group's health", () => {
    const group = groupOf('a');
    group.add('down', 1, DOWN);
    for (const part of [0.5, 0.25]) group.add('new', 1, 0, part);
    expect(group.ready / group.hosts).toBe(1.25 / 2);
  });
});

it('a group is draining only while its healthy servers, even full ones, have weight 0', () => {
  const group = groupOf('ab');
  group.add('a', 0, FULL);
  expect(group.isDraining).toBe(false);
  group.setReasons('b', DOWN);
  expect(group.isDraining).toBe(true);
  group.setReasons('a', DOWN);
  expect(group.isDraining).toBe(false);
});
