import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  ConsistentHashing,
  LeastConnections,
  NoNodeError,
  RoundRobin,
  SmoothWeightedRoundRobin,
  type Lease,
  type PickView,
} from 'quorate/balancer';
import {
  ConnectionLimits,
  HealthGate,
  LayerOrderError,
  pickExcept,
  PriorityLevels,
  TwoLevels,
  type TwoLevelsOptions,
} from 'quorate/balancer/layers';
import { InvalidOptionError, OverloadedError } from 'quorate/core';
import { events, pickable, play } from '../balancer-suite.ts';
import { addNodes, groupsSuite, OneRequestPerNode, onlyAvailable, shares } from './groups.ts';

/** The first letter of a node is its group. */
function twoLevels(options: Partial<TwoLevelsOptions> = {}): TwoLevels {
  return new TwoLevels({
    make: () => new RoundRobin(),
    groups: new SmoothWeightedRoundRobin(),
    groupOf: (node) => node[0]!,
    ...options,
  });
}

/** Returns a factory of balancers that record each finished request and whether it failed. */
function recordingFactory(results: string[]): () => RoundRobin {
  return () =>
    new (class extends RoundRobin {
      override pick(context?: unknown, view?: PickView): Lease {
        const { node } = super.pick(context, view);
        return { node, done: (result) => results.push(`${node} ${result?.failed}`) };
      }
    })();
}

groupsSuite('TwoLevels', { make: (make) => twoLevels({ make }) });

describe('TwoLevels', () => {
  it('weights each group by the total weight of its available nodes', () => {
    const balancer = twoLevels();
    addNodes(balancer, 'a', 2);
    addNodes(balancer, 'b', 3, 2);
    addNodes(balancer, 'c', 4, 0);
    onlyAvailable(balancer, 'b', 1);
    expect(shares(balancer, 400)).toEqual({ a: 0.5, b: 0.5 });
    onlyAvailable(balancer, 'b', 3);
    expect(shares(balancer, 400)).toEqual({ a: 0.25, b: 0.75 });
  });

  it('weights a group by `weightOf` as long as it has an eligible node', () => {
    const balancer = twoLevels({ weightOf: (group) => (group === 'a' ? 3 : 1) });
    addNodes(balancer, 'a', 1);
    addNodes(balancer, 'b', 30);
    expect(shares(balancer, 400)).toEqual({ a: 0.75, b: 0.25 });
    onlyAvailable(balancer, 'a', 0);
    expect(shares(balancer, 40)).toEqual({ b: 1 });
    balancer.add('a0', 0);
    balancer.setAvailable('a0', true);
    expect(shares(balancer, 40)).toEqual({ b: 1 });
  });

  it('counts a request against its group until the first `done` call', () => {
    const balancer = twoLevels({ groups: new LeastConnections(), weightOf: () => 1 });
    addNodes(balancer, 'a', 5);
    addNodes(balancer, 'b', 5);
    const open = Array.from({ length: 10 }, () => balancer.pick());
    expect(open.filter(({ node }) => node.startsWith('a')).length).toBe(5);
    for (const { node, done } of open)
      if (node.startsWith('a')) {
        done();
        done(); // harmless
      }
    expect(shares({ pick: () => ({ ...balancer.pick(), done: () => {} }) }, 5)).toEqual({ a: 1 });
  });

  it("reports a request's result to both the group balancer and the node balancer", () => {
    const results: string[] = [];
    const balancer = twoLevels({ make: recordingFactory(results), groups: recordingFactory(results)() });
    balancer.add('a1');
    balancer.pick().done({ failed: true });
    expect(results.sort()).toEqual(['a true', 'a1 true']);
  });

  it('tries the next group when one is full, and releases the unused group lease', () => {
    const groups = new LeastConnections();
    const balancer = twoLevels({ make: () => new OneRequestPerNode(), groups, weightOf: () => 1 });
    for (const node of ['a0', 'b0', 'b1', 'b2']) balancer.add(node);
    const open = Array.from({ length: 4 }, () => balancer.pick());
    expect(open.map(({ node }) => node)).toEqual(['a0', 'b0', 'b1', 'b2']);
    expect(() => balancer.pick()).toThrow(NoNodeError);
    for (const { done } of open) done();
    // Both groups are idle again. A leaked lease would cause one group to be skipped.
    expect(shares({ pick: () => balancer.pick() }, 10)).toEqual({ a: 0.5, b: 0.5 });
  });

  it('throws OverloadedError, not NoNodeError, when all groups are full', () => {
    const make = (): ConsistentHashing<string> => new ConsistentHashing([], { key: (key) => key, maxInFlight: 1 });
    const balancer = new TwoLevels<string>({ make, groups: new RoundRobin(), groupOf: (node) => node });
    for (const node of 'ab') balancer.add(node);
    balancer.pick('x');
    balancer.pick('y');
    expect(() => balancer.pick('z')).toThrow(OverloadedError);
  });

  it('reports a failure to the group balancer when the picked group has no free node', () => {
    const results: string[] = [];
    const balancer = twoLevels({ make: () => new OneRequestPerNode(), groups: recordingFactory(results)() });
    for (const node of ['a', 'b']) balancer.add(node);
    for (const _ of 'ab') balancer.pick();
    expect(() => balancer.pick()).toThrow(NoNodeError);
    expect(results).toEqual(['a true', 'b true']);
  });

  it('leaves all groups available after a failed pick', () => {
    const balancer = twoLevels();
    for (const node of ['a', 'b', 'c']) balancer.add(node);
    expect(() => pickExcept(balancer, undefined, ['a', 'b', 'c'])).toThrow(NoNodeError);
    expect(new Set(Array.from('abc', () => balancer.pick().node)).size).toBe(3);
  });

  it('does not exclude a group that has the same name as an excluded node', () => {
    const balancer = twoLevels({ groupOf: (node) => (node === 'a' ? 'b' : 'a') });
    balancer.add('a');
    balancer.add('x'); // in group a
    for (let i = 0; i < 4; i++) expect(pickExcept(balancer, undefined, ['a']).node).toBe('x');
    balancer.remove('a');
    expect(pickExcept(balancer, undefined, ['a']).node).toBe('x');
  });

  it('counts `pickNode` against the group, and returns undefined if the group is full', () => {
    const groups = new OneRequestPerNode();
    const balancer = twoLevels({ groups });
    addNodes(balancer, 'a', 2);
    const lease = balancer.pickNode('a0')!;
    expect(balancer.pickNode('a1')).toBeUndefined();
    lease.done();
    expect(balancer.pickNode('a1')?.node).toBe('a1');
  });

  it('drains a group whose nodes all have weight 0', () => {
    const balancer = twoLevels({ weightOf: () => 1 });
    balancer.add('a0', 0);
    balancer.add('b0');
    expect(balancer.pickNode('a0')?.node).toBe('a0');
    expect(shares(balancer, 10)).toEqual({ b: 1 });
  });

  it('removes an empty group, and recreates it when a node is added', () => {
    const groups = new RoundRobin();
    const balancer = twoLevels({ groups });
    for (const node of ['a0', 'b0']) balancer.add(node);
    balancer.remove('a0');
    balancer.pick();
    expect(groups.nodes).toEqual(['b']);
    balancer.add('a0');
    balancer.pick();
    expect(groups.nodes).toEqual(['b', 'a']);
  });

  it('gives each group the combined share of its nodes after any events', async () => {
    await fc.assert(
      fc.property(events, (list) => {
        const groupOf = (node: string): string => (node < 'c' ? 'low' : 'high');
        const groups = new SmoothWeightedRoundRobin();
        const balancer = twoLevels({ groupOf, groups, make: () => new SmoothWeightedRoundRobin() });
        balancer.add('z', 3);
        play(balancer, list, () => undefined);
        balancer.pick();
        const weights = new Map<string, number>([['z', 3]]);
        for (const event of list) if (event.type === 'add') weights.set(event.node, event.weight);
        const eligible = pickable([...list, { type: 'pick' }]).at(-1)!;
        const low = eligible.filter((node) => node < 'c');
        const weigh = (nodes: string[]): number => nodes.reduce((sum, node) => sum + weights.get(node)!, 0);
        const share = weigh(low) / (weigh(eligible) + 3);
        let found = 0;
        for (let i = 0; i < 60; i++) if (groupOf(balancer.pick().node) === 'low') found++;
        expect(Math.abs(found - 60 * share)).toBeLessThanOrEqual(2);
      }),
    );
  });

  it('can be nested for regions, zones and nodes', () => {
    const make = (): TwoLevels => twoLevels({ groupOf: (node) => node.slice(0, 2) });
    const balancer = new HealthGate(twoLevels({ make }));
    for (const node of ['ap1', 'ap2', 'aq1', 'bp1']) balancer.add(node);
    expect(shares(balancer, 400)).toEqual({ a: 0.75, b: 0.25 });
    balancer.setHealthy('aq1', false);
    expect(shares(balancer, 300).b).toBeCloseTo(1 / 3, 2);
  });

  it('rejects a `groups` balancer that is non-empty or is a PriorityLevels', () => {
    expect(() => twoLevels({ groups: new RoundRobin(['a']) })).toThrow('groups is an object');
    const groups = new PriorityLevels({ make: () => new RoundRobin(), priorityOf: () => 0 });
    expect(() => twoLevels({ groups })).toThrow(LayerOrderError);
    expect(() => new PriorityLevels({ make: () => twoLevels(), priorityOf: () => 0 })).not.toThrow();
  });

  it('rejects an empty group name or invalid group weight without adding the node', () => {
    for (const options of [{ groupOf: () => '' }, { weightOf: () => NaN }]) {
      const balancer = twoLevels(options);
      expect(() => balancer.add('a')).toThrow(InvalidOptionError);
      expect(balancer.nodes).toEqual([]);
    }
  });

  it('propagates an error thrown while picking a group', () => {
    const groups = new ConsistentHashing<void>([], { key: () => JSON.parse('{') as string });
    const balancer = new TwoLevels({ groups, make: () => new RoundRobin(), groupOf: (node) => node });
    balancer.add('a');
    expect(() => balancer.pick()).toThrow(SyntaxError);
  });
});

it('TwoLevels finds the only group with capacity among twelve groups', () => {
  const nodes = [...'abcdefghijkl'];
  const make = () => new ConnectionLimits(new RoundRobin(), { maxPerNode: 1 });
  const levels = new TwoLevels({ make, groups: new RoundRobin(), groupOf: (node) => node });
  for (const node of nodes) levels.add(node);
  for (const lease of nodes.map(() => levels.pick()).reverse()) {
    lease.done();
    expect(levels.pick().node).toBe(lease.node);
  }
});
