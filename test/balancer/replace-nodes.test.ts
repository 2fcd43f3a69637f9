import { describe, expect, it } from 'vitest';
import { InvalidOptionError, OverloadedError } from 'quorate/core';
import {
  ConsistentHashing,
  LeastConnections,
  replaceNodes,
  RoundRobin,
  SmoothWeightedRoundRobin,
  StaticRoundRobin,
  type Balancer,
  type Nodes,
} from 'quorate/balancer';
import { ConnectionLimits, HealthGate, TwoLevels } from 'quorate/balancer/layers';
import { HashRing, JumpHash, KetamaRing, NginxRing, type ConsistentHash } from 'quorate/hashing';
import { md5 } from 'quorate/hashing/node';
import { HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';
import { replaceValidNodes } from '../../src/balancer/replace-nodes.ts';
import { key, limitedTargets, make } from './replace-nodes-fixtures.ts';

describe('replaceNodes', () => {
  it('adds new nodes, removes missing nodes, and keeps the order of the rest', () => {
    const balancer = new RoundRobin(['a', 'b', 'c']);
    balancer.pick();
    replaceNodes(balancer, ['d', 'c', 'b']);
    expect(balancer.nodes).toEqual(['b', 'c', 'd']);
    expect([balancer.pick().node, balancer.pick().node, balancer.pick().node]).toEqual(['b', 'c', 'd']);
  });
});

describe.each(Object.entries(limitedTargets))('replaceNodes on %s with a node limit', (_, makeOne) => {
  it('rejects a list that is too long, and leaves the nodes unchanged', () => {
    const target = makeOne(['a1', 'a2', 'a3']);
    const before = target.nodes;
    const next = Array.from({ length: before.length + 3 }, (_, i) => `b${i}`);
    expect(() => replaceNodes(target, next)).toThrow(/capacity|nodes|tableSize|checked servers/);
    expect([...target.nodes].sort()).toEqual([...before].sort());
  });
});

it('an NginxRing accepts a new list even if old and new weights together exceed its limit', () => {
  const hash = (nodes: readonly (readonly [string, number])[]): NginxRing => new NginxRing(nodes);
  const balancer = new ConsistentHashing(
    [
      ['a', 50_000],
      ['b', 50_000],
    ],
    { key, hash },
  );
  replaceNodes(balancer, [
    ['c', 50_000],
    ['d', 50_000],
  ]);
  expect(balancer.nodes).toEqual(['c', 'd']);
  expect(() => replaceNodes(balancer, [['e', 65_536]])).toThrow('weight of e is 65536');
  expect(balancer.nodes).toEqual(['c', 'd']);
});

/** Balancers that each reject a weight of 0.5. */
const strictBalancers: Readonly<Record<string, () => Balancer>> = {
  StaticRoundRobin: () => new StaticRoundRobin(),
  'a layer': () => new HealthGate(new StaticRoundRobin()),
  groups: () => new TwoLevels({ make, groups: new SmoothWeightedRoundRobin(), groupOf: (node) => node.slice(0, 1) }),
  'a hash': () => new ConsistentHashing([], { key, hash: (list) => new JumpHash(list) }),
  'a fallback': () => new ConsistentHashing([], { key, fallback: make() }),
};

describe.each(Object.entries(strictBalancers))('replaceNodes when %s rejects one node', (_, makeOne) => {
  it.each([
    [
      'is new',
      [
        ['a', 1],
        ['x', 1],
        ['y', 0.5],
        ['z', 1],
      ],
    ],
    [
      'already exists',
      [
        ['x', 1],
        ['a', 0],
        ['b', 0.5],
      ],
    ],
  ] as [string, Nodes][])('changes nothing when the rejected node %s', (_, list) => {
    const balancer = makeOne();
    replaceNodes(balancer, ['a', 'b', 'c']);
    balancer.setAvailable('c', false);
    expect(() => replaceNodes(balancer, list)).toThrow(InvalidOptionError);
    expect(balancer.nodes).toEqual(['a', 'b', 'c']);
    const states = ['a', 'b', 'c'].map((node) => balancer.stateOf!(node));
    expect(states).toMatchObject([{ weight: 1 }, { weight: 1 }, { weight: 1, available: false }]);
    expect(Array.from({ length: 6 }, () => balancer.pick().node)).not.toContain('c');
  });
});

describe('a rejected replaceNodes call', () => {
  it('sends no queued request to a node from the rejected list', async () => {
    const limits = new ConnectionLimits(new StaticRoundRobin(), { maxPerNode: 1, clock: new VirtualClock() });
    limits.add('a');
    const { done } = limits.pick();
    const waiting = limits.acquire();
    expect(() => replaceNodes(limits, ['a', 'b', ['c', 0.5]])).toThrow(InvalidOptionError);
    done();
    expect((await waiting).node).toBe('a');
  });

  it('keeps the nodes of a closed HealthChecks', async () => {
    const checks = new HealthChecks({ check: () => {}, clock: new VirtualClock() });
    checks.add('a');
    await checks.close();
    expect(() => replaceNodes(checks, ['b'])).toThrow('closed');
    expect(checks.nodes).toEqual(['a']);
  });

  it('cannot roll back weights on a custom balancer without `stateOf`', () => {
    const nodes = new Map([['a', 2]]);
    const own = {
      get nodes() {
        return [...nodes.keys()];
      },
      add(node: string, weight = 1) {
        if (nodes.size === 2 && !nodes.has(node)) throw new OverloadedError('it', 2);
        nodes.set(node, weight);
      },
      remove: (node: string) => nodes.delete(node),
    };
    expect(() => replaceNodes(own, [['a', 3], 'b', 'c'])).toThrow(OverloadedError);
    expect([...nodes]).toEqual([['a', 3]]);
  });
});

describe('requests in flight during replaceNodes', () => {
  it('a node that is missing from one list keeps its in-flight count when it returns', () => {
    const balancer = new ConnectionLimits(new LeastConnections(), { maxPerNode: 2 });
    replaceNodes(balancer, ['a', 'b']);
    for (let i = 0; i < 4; i++) balancer.pick();
    replaceNodes(balancer, ['b']);
    replaceNodes(balancer, ['a', 'b']);
    expect(() => balancer.pick()).toThrow(OverloadedError);
  });
});

it('`replaceValidNodes` throws and changes nothing when the list exceeds `maxNodes`', async () => {
  await using checks = new HealthChecks({ check: () => {}, maxNodes: 2, clock: new VirtualClock() });
  checks.add('a');
  expect(() => replaceValidNodes(checks, ['a', 'b', 'c'], [])).toThrow(OverloadedError);
  expect(checks.nodes).toEqual(['a']);
});

describe('a hash', () => {
  const placementOf = (hash: ConsistentHash) => Array.from({ length: 200 }, (_, key) => hash.get(`${key}`));

  it('keeps its weights if a list is refused', () => {
    const ring = new HashRing(['a', 'b']);
    expect(() => replaceNodes(ring, { a: 9, b: 1, c: 0.001 })).toThrow('weight of c');
    expect(placementOf(ring)).toEqual(placementOf(new HashRing(['a', 'b'])));
  });

  it('takes a list that is valid only as a whole', () => {
    const [ring, heavy] = [new KetamaRing(['a', 'b', 'c'], { md5 }), { a: 1024, b: 1024, c: 1024, d: 1024 }];
    replaceNodes(ring, heavy);
    expect(placementOf(ring)).toEqual(placementOf(new KetamaRing(heavy, { md5 })));
  });

  it('places keys by its last list, in whichever order the nodes have appeared', () => {
    const hash = new JumpHash(['c']);
    replaceNodes(hash, ['a', 'b', 'c']);
    expect(placementOf(hash)).toEqual(placementOf(new JumpHash(['a', 'b', 'c'])));
  });

  it('refuses a list with unpadded numbers, and keeps its nodes', () => {
    const hash = new JumpHash(['shard-9']);
    expect(() => replaceNodes(hash, ['shard-9', 'shard-10'])).toThrow('zero-padded');
    expect(hash.nodes).toEqual(['shard-9']);
  });
});
