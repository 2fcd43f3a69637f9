import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LeastConnections, NoNodeError, replaceNodes, RoundRobin } from 'quorate/balancer';
import {
  ConnectionLimits,
  HealthGate,
  LayerOrderError,
  pickExcept,
  PriorityLevels,
  TwoLevels,
  type PriorityLevelsOptions,
} from 'quorate/balancer/layers';
import { InvalidOptionError, seededRandom } from 'quorate/core';
import { budget } from '../../support/budget.ts';
import { tally } from '../active-nodes.ts';
import { events, play } from '../balancer-suite.ts';
import { addNodes, groupsSuite, onlyAvailable, shares, sweep } from './groups.ts';

const priorityOf = (node: string): number => node.charCodeAt(0) - 'a'.charCodeAt(0);

function levels(options: Partial<PriorityLevelsOptions> = {}): PriorityLevels {
  return new PriorityLevels({ make: () => new RoundRobin(), priorityOf, random: sweep(100), ...options });
}

/** Creates levels of 100 nodes each, with the given numbers of available nodes. */
function fleet(available: readonly number[], options: Partial<PriorityLevelsOptions> = {}): PriorityLevels {
  const balancer = levels(options);
  available.forEach((_, i) => addNodes(balancer, 'abc'[i]!, 100));
  available.forEach((count, i) => onlyAvailable(balancer, 'abc'[i]!, count));
  return balancer;
}

groupsSuite('PriorityLevels', { make: (make) => levels({ make, random: seededRandom(1) }) });

describe('PriorityLevels', () => {
  it.each([
    [[72, 100], { a: 1 }],
    [[71, 100], { a: 0.99, b: 0.01 }],
    [[50, 100], { a: 0.7, b: 0.3 }],
    [[25, 100], { a: 0.35, b: 0.65 }],
    [[0, 100], { b: 1 }],
    [[5, 65], { a: 0.07, b: 0.93 }],
  ])('splits traffic over levels like Envoy when %j of 100 nodes are available', (available, expected) => {
    expect(shares(fleet(available), 100)).toEqual(expected);
  });

  it('splits traffic by health normally, and by host count when all levels are in panic', () => {
    expect(shares(fleet([25, 25, 20], { panicThreshold: 0 }), 100)).toEqual({ a: 0.36, b: 0.36, c: 0.28 });
    expect(shares(fleet([25, 25, 20]), 100)).toEqual({ a: 0.34, b: 0.33, c: 0.33 });
  });

  it.each(budget([1], [1, 2, 3]))('picks levels by their loads, within sampling error (seed %d)', (seed) => {
    const counts = shares(fleet([50, 100], { random: seededRandom(seed) }), 40_000);
    expect(Math.abs(counts.a! - 0.7)).toBeLessThan(5 * Math.sqrt((0.7 * 0.3) / 40_000));
  });

  it('reports the hosts, load and panic state of each level', () => {
    expect(fleet([5, 65]).levels).toEqual([
      { priority: 0, hosts: 100, available: 5, load: 7, panics: true },
      { priority: 1, hosts: 100, available: 65, load: 93, panics: false },
    ]);
  });

  it('does not panic while the combined health of all levels is 100%', () => {
    const balancer = fleet([5, 100]);
    expect(balancer.levels.map(({ panics }) => panics)).toEqual([false, false]);
    const picked = tally(balancer, 300);
    expect([...picked.keys()].filter((node) => node.startsWith('a'))).toEqual(['a0', 'a1', 'a2', 'a3', 'a4']);
  });

  it('picks unavailable nodes only from levels that are in panic', () => {
    const picked = [...tally(fleet([49, 20], { random: seededRandom(4) }), 2000).keys()];
    expect(picked.length).toBe(200);
    const half = [...tally(fleet([50, 20], { random: seededRandom(4) }), 2000).keys()];
    expect(half.filter((node) => node.startsWith('a')).length).toBe(50); // exactly 50% is not below the panic threshold
    expect(half.filter((node) => node.startsWith('b')).length).toBe(100);
  });

  it('splits traffic by host count when no node is available', () => {
    const balancer = levels();
    addNodes(balancer, 'a', 1);
    addNodes(balancer, 'b', 3);
    onlyAvailable(balancer, 'a', 0);
    onlyAvailable(balancer, 'b', 0);
    expect(balancer.levels.map(({ load }) => load)).toEqual([25, 75]);
    expect(shares(balancer, 100)).toEqual({ a: 0.25, b: 0.75 });
  });

  it('leaves panic mode as soon as enough nodes are available', () => {
    const balancer = fleet([40]);
    expect(tally(balancer, 200).size).toBe(100);
    onlyAvailable(balancer, 'a', 50);
    expect(tally(balancer, 200).size).toBe(50);
    onlyAvailable(balancer, 'a', 40);
    expect(tally(balancer, 200).size).toBe(100);
  });

  it('never panics with `panicThreshold: 0`, and throws when no node is available', () => {
    const balancer = fleet([1, 0], { panicThreshold: 0 });
    expect([...tally(balancer, 50).keys()]).toEqual(['a0']);
    balancer.setAvailable('a0', false);
    expect(() => balancer.pick()).toThrow(NoNodeError);
  });

  it("uses the last available node of 1,000, although its level's health rounds to 0%", () => {
    const balancer = levels({ panicThreshold: 0 });
    addNodes(balancer, 'a', 1000);
    onlyAvailable(balancer, 'a', 1);
    expect(balancer.levels).toMatchObject([{ load: 0 }]);
    expect(balancer.pick().node).toBe('a0');
  });

  it('neither counts nor picks nodes of weight 0, even in panic mode', () => {
    const balancer = levels();
    addNodes(balancer, 'a', 2);
    balancer.add('drained', 0);
    balancer.add('a9', 0);
    onlyAvailable(balancer, 'a', 0);
    expect(balancer.levels).toEqual([{ priority: 0, hosts: 2, available: 0, load: 100, panics: true }]);
    expect([...tally(balancer, 50).keys()].sort()).toEqual(['a0', 'a1']);
  });

  it('`pickNode` returns undefined for an unavailable node, even in panic mode', () => {
    const balancer = fleet([0]);
    expect(balancer.pick().node).toBeDefined();
    expect(balancer.pickNode('a5')).toBeUndefined();
  });

  it('honours pickExcept in panic mode', () => {
    const balancer = levels();
    addNodes(balancer, 'a', 2);
    onlyAvailable(balancer, 'a', 0);
    for (let i = 0; i < 10; i++) expect(pickExcept(balancer, undefined, ['a0']).node).toBe('a1');
    expect(tally(balancer, 10).size).toBe(2);
  });

  it('orders levels by priority number, and allows gaps', () => {
    const balancer = levels({ priorityOf: (node) => ({ x: 7, y: 2, z: 100 })[node[0]!]! });
    for (const group of 'xyz') addNodes(balancer, group, 2);
    expect(balancer.levels.map(({ priority, load }) => [priority, load])).toEqual([
      [2, 100],
      [7, 0],
      [100, 0],
    ]);
  });

  it('moves a re-added node to its new priority, keeping its availability', () => {
    const priority = new Map([
      ['m', 0],
      ['n', 1],
    ]);
    const balancer = levels({ priorityOf: (node) => priority.get(node)! });
    balancer.add('m');
    balancer.add('n');
    balancer.setAvailable('n', false);
    priority.set('m', 3);
    priority.set('n', 0);
    balancer.add('m');
    balancer.add('n');
    expect(balancer.nodes).toEqual(['m', 'n']);
    expect(balancer.levels).toMatchObject([
      { priority: 0, hosts: 1, available: 0, load: 0 },
      { priority: 3, hosts: 1, available: 1, load: 100 },
    ]);
    expect(balancer.pick().node).toBe('m');
  });

  it('accounts for nodes that an outer layer marks unhealthy', () => {
    const balancer = new HealthGate(levels());
    addNodes(balancer, 'a', 2);
    addNodes(balancer, 'b', 2);
    balancer.setHealthy('a0', false);
    expect(shares(balancer, 100)).toEqual({ a: 0.7, b: 0.3 });
  });

  it('calls `random` once per pick', () => {
    let draws = 0;
    const balancer = levels({ random: () => (draws++, 0.5) });
    addNodes(balancer, 'a', 3);
    for (let i = 0; i < 5; i++) balancer.pick();
    expect(draws).toBe(5);
  });

  it("returns the inner balancer's lease without allocating", () => {
    const balancer = levels();
    balancer.add('a');
    expect(balancer.pick()).toBe(balancer.pick());
  });

  it('keeps level counts consistent with a reference model after any events', async () => {
    await fc.assert(
      fc.property(events, (list) => {
        const nodes = new Map<string, { weight: number; available: boolean }>();
        const balancer = levels();
        for (const event of list) {
          play(balancer, [event], () => undefined);
          if (event.type === 'add')
            nodes.set(event.node, { available: true, ...nodes.get(event.node), weight: event.weight });
          else if (event.type === 'remove') nodes.delete(event.node);
          else if (event.type === 'setAvailable' && nodes.has(event.node))
            nodes.get(event.node)!.available = event.available;
          const hosts = [...nodes].filter(([, { weight }]) => weight > 0).sort(([a], [b]) => (a < b ? -1 : 1));
          expect(balancer.levels.map((level) => [level.priority, level.hosts, level.available])).toEqual(
            hosts.map(([node, { available }]) => [priorityOf(node), 1, Number(available)]),
          );
          // Each level has one node here, so the first available level gets all the load.
          const first = hosts.findIndex(([, { available }]) => available);
          if (first !== -1) expect(balancer.levels[first]!.load).toBe(100);
          expect(balancer.levels.some(({ panics }) => panics)).toBe(false);
        }
      }),
    );
  });

  it('rejects nested PriorityLevels at any depth', () => {
    expect(() => levels({ make: () => levels() })).toThrow(LayerOrderError);
    const deep = (): TwoLevels =>
      new TwoLevels({ make: () => levels(), groups: new LeastConnections(), groupOf: () => 'group' });
    expect(() => levels({ make: deep })).toThrow('number all levels with priorityOf');
  });

  it.each([
    [{ panicThreshold: 1.1 }, 'panicThreshold'],
    [{ overprovisioning: 0 }, 'overprovisioning'],
  ])('rejects the invalid options %j', (options, name) => {
    expect(() => levels(options)).toThrow(InvalidOptionError);
    expect(() => levels(options)).toThrow(`${name} is`);
  });

  it.each([-1, 0.5, NaN])('rejects a priority of %d without adding the node', (priority) => {
    const balancer = levels({ priorityOf: () => priority });
    expect(() => balancer.add('a')).toThrow(`priority of a is ${priority}`);
    expect(balancer.nodes).toEqual([]);
  });
});

it('full servers neither shift load nor cause panic', () => {
  const inner = levels({ waitWhenFull: false });
  const limits = new ConnectionLimits(inner, { maxPerNode: 1 });
  replaceNodes(limits, ['a1', 'a2', 'a3', 'a4', 'b1']);
  limits.setAvailable('a4', false);
  expect([1, 2, 3, 4].map(() => limits.pick().node)).toEqual(['a1', 'a2', 'a3', 'b1']);
  expect(() => limits.pick()).toThrow(expect.objectContaining({ code: 'overloaded' }));
});
