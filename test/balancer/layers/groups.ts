import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LeastConnections, NoNodeError, RoundRobin, type Balancer, type Lease, type PickView } from 'quorate/balancer';
import {
  HealthGate,
  LayerOrderError,
  OutlierEjection,
  pickExcept,
  SessionTable,
  SlowStart,
} from 'quorate/balancer/layers';
import { InvalidOptionError } from 'quorate/core';
import { DOWN } from '../../../src/balancer/reasons.ts';
import { events, pickable, play } from '../balancer-suite.ts';

/** Creates the layer under test, which groups nodes by their first letter. */
export interface GroupsTraits {
  make(make: () => Balancer): Balancer;
}

/** A fake random source that steps evenly through [0, 1), so that pick counts give exact shares. */
export function sweep(steps: number): () => number {
  let step = 0;
  return () => ((step++ % steps) + 0.5) / steps;
}

/** The fraction of the next picks that goes to each group. A node's group is its first letter. */
export function shares(balancer: Pick<Balancer, 'pick'>, picks: number): Record<string, number> {
  const counts: Record<string, number> = {};
  for (let i = 0; i < picks; i++) {
    const { node, done } = balancer.pick();
    done();
    counts[node[0]!] = (counts[node[0]!] ?? 0) + 1;
  }
  return Object.fromEntries(Object.entries(counts).map(([group, count]) => [group, count / picks]));
}

/** Adds nodes of a group: `a0`, `a1` and so on. */
export function addNodes(balancer: Balancer, group: string, count: number, weight = 1): void {
  for (let i = 0; i < count; i++) balancer.add(`${group}${i}`, weight);
}

/** Makes the first `count` nodes of a group available, and the rest unhealthy. */
export function onlyAvailable(balancer: Balancer, group: string, count: number): void {
  balancer.nodes
    .filter((node) => node.startsWith(group))
    .forEach((node, i) => balancer.setAvailable(node, i < count, DOWN));
}

/** Gives each node at most one request. */
export class OneRequestPerNode extends LeastConnections {
  readonly #busy = new Set<string>();

  override pick(_context?: unknown, view?: PickView): Lease {
    for (const node of this.nodes) {
      const lease = this.pickNode(node, view);
      if (lease !== undefined) return lease;
    }
    throw new NoNodeError(this.nodes.length);
  }

  override pickNode(node: string, view?: PickView): Lease | undefined {
    if (this.#busy.has(node)) return undefined;
    const lease = super.pickNode(node, view);
    if (lease === undefined) return undefined;
    this.#busy.add(node);
    const done: Lease['done'] = (result) => {
      this.#busy.delete(node);
      lease.done(result);
    };
    return { node, done };
  }
}

/** The tests that every grouping layer must pass. Nodes are `a`, `b` and so on, grouped in any way. */
export function groupsSuite(name: string, { make }: GroupsTraits): void {
  const balancerOf = (inner: () => Balancer = () => new RoundRobin()): Balancer => make(inner);

  describe(`${name}: common grouping behaviour`, () => {
    it('returns a node as long as any group has an eligible node', async () => {
      await fc.assert(
        fc.property(events, (list) => {
          const picks = play(balancerOf(), list, () => undefined);
          pickable(list).forEach((nodes, i) => {
            if (nodes.length > 0) expect(picks[i]).not.toBeNull();
          });
        }),
      );
    });

    it('reaches every eligible node in every group as earlier picks are excluded', async () => {
      await fc.assert(
        fc.property(events, (list) => {
          const balancer = balancerOf();
          play(balancer, list, () => undefined);
          const found: string[] = [];
          for (const _ of balancer.nodes) {
            try {
              found.push(pickExcept(balancer, undefined, found).node);
            } catch (error) {
              if (!(error instanceof NoNodeError)) throw error;
            }
          }
          expect(new Set(found).size).toBe(found.length);
          const [eligible] = pickable([...list, { type: 'pick' }]).slice(-1);
          for (const node of eligible!) expect(found).toContain(node);
        }),
      );
    });

    it('tries other groups when one is full', () => {
      const balancer = balancerOf(() => new OneRequestPerNode());
      for (const node of 'abcde') balancer.add(node);
      const nodes = Array.from('abcde', () => balancer.pick().node);
      expect(nodes.sort().join('')).toBe('abcde');
      expect(() => balancer.pick()).toThrow(NoNodeError);
    });

    it("propagates unexpected errors from a group's balancer", () => {
      class Broken extends RoundRobin {
        override pick(): Lease {
          throw new RangeError('broken');
        }
      }
      const balancer = balancerOf(() => new Broken());
      balancer.add('a');
      balancer.add('b');
      expect(() => balancer.pick()).toThrow(RangeError);
    });

    it('reports the node count when no node can be picked', () => {
      const balancer = balancerOf();
      expect(() => balancer.pick()).toThrow('there are no servers');
      for (const node of 'abc') balancer.add(node, 0);
      expect(() => balancer.pick()).toThrow('all 3 servers are down or have weight 0');
    });

    it('lists its nodes in insertion order', () => {
      const balancer = balancerOf();
      for (const node of 'ecabd') balancer.add(node);
      balancer.add('c', 2);
      expect(balancer.nodes.join('')).toBe('ecabd');
      expect([balancer.remove('a'), balancer.remove('a'), balancer.nodes.join('')]).toEqual([true, false, 'ecbd']);
    });

    it('`pickNode` leases any available node, even at weight 0', () => {
      const balancer = balancerOf();
      for (const node of 'abcde') balancer.add(node, 0);
      for (const node of 'abcde') expect(balancer.pickNode(node)?.node).toBe(node);
      for (const node of 'abcde') balancer.setAvailable(node, false);
      for (const node of 'abcde') expect(balancer.pickNode(node)).toBeUndefined();
      expect(balancer.pickNode('nobody')).toBeUndefined();
    });

    it('changes nothing when a weight is rejected, even for the first node of a group', () => {
      const balancer = balancerOf();
      expect(() => balancer.add('a', NaN)).toThrow(InvalidOptionError);
      expect(balancer.nodes).toEqual([]);
      expect(() => balancer.pick()).toThrow('there are no servers');
      balancer.add('a', 2);
      expect(() => balancer.add('a', -1)).toThrow(InvalidOptionError);
      expect(balancer.pick().node).toBe('a');
    });

    it('requires HealthGate and OutlierEjection to wrap the layer, not sit inside a group', () => {
      for (const inner of [HealthGate, OutlierEjection]) {
        expect(() => balancerOf(() => new inner(new RoundRobin()))).toThrow(LayerOrderError);
        expect(() => balancerOf(() => new inner(new RoundRobin()))).toThrow(`around ${name}`);
        expect(() => new inner(balancerOf())).not.toThrow();
      }
    });

    it('rejects a SessionTable inside a group', () => {
      const table = (inner: Balancer): Balancer => new SessionTable(inner, { key: () => 'k' });
      expect(() => balancerOf(() => table(new RoundRobin()))).toThrow(LayerOrderError);
      expect(() => balancerOf(() => table(new RoundRobin()))).toThrow(`around ${name}`);
      expect(() => table(balancerOf())).not.toThrow();
    });

    it('detects an invalid layer order inside its groups even before any node is added', () => {
      const balancer = balancerOf(() => new SlowStart(new LeastConnections()));
      expect(() => new SlowStart(balancer)).toThrow(LayerOrderError);
    });

    it('rejects a `make` that returns a non-empty or shared balancer', () => {
      expect(() => balancerOf(() => new RoundRobin(['a']))).toThrow(
        'make is a function; it must be a function that returns',
      );
      const one = new RoundRobin();
      const balancer = balancerOf(() => one);
      expect(() => {
        for (const node of 'abcde') balancer.add(node);
      }).toThrow(InvalidOptionError);
    });

    it('treats a removed and re-added node as new and available', () => {
      const balancer = balancerOf();
      balancer.add('a');
      balancer.setAvailable('a', false);
      balancer.remove('a');
      balancer.add('a');
      expect(balancer.pick().node).toBe('a');
    });
  });
}
