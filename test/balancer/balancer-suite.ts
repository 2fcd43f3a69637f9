import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isQuorateError, seededRandom } from 'quorate/core';
import { NoNodeError, type Balancer, type Lease, type Nodes } from 'quorate/balancer';

/** The properties in which balancing strategies differ. */
export interface BalancerTraits<Context> {
  /** Creates a balancer. The same seed must produce the same behaviour. */
  make(nodes: Nodes, random: () => number): Balancer<Context>;
  /** The context of the i-th request. */
  context(i: number): Context;
  /**
   * The shares when requests finish immediately: proportional to weights (true), equal (false), or given by a function.
   */
  readonly weighted: boolean | ((weight: number, weights: readonly number[]) => number);
  /** The maximum deviation of a node from its share, in picks, after any history and once all requests are done. */
  readonly lag: (picks: number, share: number) => number;
}

/** An operation on a balancer. */
type Event =
  | { readonly type: 'add'; readonly node: string; readonly weight: number }
  | { readonly type: 'remove'; readonly node: string }
  | { readonly type: 'setAvailable'; readonly node: string; readonly available: boolean }
  | { readonly type: 'pick' }
  | { readonly type: 'done'; readonly which: number };

const node = fc.constantFrom('a', 'b', 'c', 'd', 'e');
export const events: fc.Arbitrary<readonly Event[]> = fc.array(
  fc.oneof(
    {
      weight: 2,
      arbitrary: fc.record({ type: fc.constant('add' as const), node, weight: fc.integer({ min: 0, max: 5 }) }),
    },
    { weight: 1, arbitrary: fc.record({ type: fc.constant('remove' as const), node }) },
    { weight: 2, arbitrary: fc.record({ type: fc.constant('setAvailable' as const), node, available: fc.boolean() }) },
    { weight: 10, arbitrary: fc.record({ type: fc.constant('pick' as const) }) },
    { weight: 6, arbitrary: fc.record({ type: fc.constant('done' as const), which: fc.nat() }) },
  ),
  { maxLength: 80 },
);

/** The same events, with every weight above 0 replaced by 1. */
export function withEqualWeights(list: readonly Event[]): Event[] {
  return list.map((event) => (event.type === 'add' ? { ...event, weight: Math.min(event.weight, 1) } : event));
}

/** Applies the events and returns the picked nodes, with `null` for a NoNodeError. Unfinished leases stay in `open`. */
export function play<Context>(
  balancer: Balancer<Context>,
  list: readonly Event[],
  context: (i: number) => Context,
  open: Lease[] = [],
): (string | null)[] {
  const picks: (string | null)[] = [];
  for (const event of list)
    switch (event.type) {
      case 'add':
        balancer.add(event.node, event.weight);
        break;
      case 'remove':
        balancer.remove(event.node);
        break;
      case 'setAvailable':
        balancer.setAvailable(event.node, event.available);
        break;
      case 'done':
        for (const { done } of open.splice(event.which % Math.max(1, open.length), 1)) {
          done();
          done({ failed: true }); // a second call is harmless
        }
        break;
      case 'pick':
        picks.push(pickOrNull(balancer, context(picks.length), open));
    }
  return picks;
}

function pickOrNull<Context>(balancer: Balancer<Context>, context: Context, open: Lease[]): string | null {
  try {
    const lease = balancer.pick(context);
    open.push(lease);
    return lease.node;
  } catch (error) {
    if (error instanceof NoNodeError) return null;
    throw error;
  }
}

/** The eligible nodes at each pick, computed naively. */
export function pickable(list: readonly Event[]): string[][] {
  return list.flatMap((event, i) => (event.type === 'pick' ? [[...weightsAfter(list.slice(0, i)).keys()]] : []));
}

/** The weights of the eligible nodes after these events. */
function weightsAfter(list: readonly Event[]): Map<string, number> {
  const nodes = new Map<string, { weight: number; available: boolean }>();
  for (const event of list)
    if (event.type === 'add')
      nodes.set(event.node, { available: true, ...nodes.get(event.node), weight: event.weight });
    else if (event.type === 'remove') nodes.delete(event.node);
    else if (event.type === 'setAvailable' && nodes.has(event.node)) nodes.get(event.node)!.available = event.available;
  const eligible = [...nodes].filter(([, { weight, available }]) => available && weight > 0);
  return new Map(eligible.map(([name, { weight }]) => [name, weight]));
}

function shareOf(weighted: BalancerTraits<unknown>['weighted'], weight: number, weights: readonly number[]): number {
  if (typeof weighted === 'function') return weighted(weight, weights);
  return weighted ? weight / weights.reduce((a, b) => a + b, 0) : 1 / weights.length;
}

/** The tests that every balancing strategy must pass. */
export function balancerSuite<Context>(name: string, traits: BalancerTraits<Context>): void {
  const make = (nodes: Nodes, seed = 1): Balancer<Context> => traits.make(nodes, seededRandom(seed));
  const { context } = traits;

  /** Counts the picks per node, finishing each request immediately. */
  const tallyOf = (balancer: Balancer<Context>, count: number): Map<string, number> => {
    const picks = new Map<string, number>();
    for (let i = 0; i < count; i++) {
      const { node, done } = balancer.pick(context(i));
      done();
      picks.set(node, (picks.get(node) ?? 0) + 1);
    }
    return picks;
  };

  const expectShares = (picks: ReadonlyMap<string, number>, weights: ReadonlyMap<string, number>): void => {
    const count = [...picks.values()].reduce((a, b) => a + b, 0);
    for (const [name, weight] of weights) {
      const share = shareOf(traits.weighted, weight, [...weights.values()]);
      const deviation = Math.abs((picks.get(name) ?? 0) - count * share);
      expect(deviation, `${name} of ${[...weights].join(' ')}`).toBeLessThanOrEqual(traits.lag(count, share));
    }
  };

  describe(`${name}: common balancer behaviour`, () => {
    it('picks only available nodes with a positive weight, and throws if there are none', async () => {
      await fc.assert(
        fc.property(events, fc.nat(), (list, seed) => {
          const picks = play(make([], seed), list, context);
          pickable(list).forEach((nodes, i) => {
            if (nodes.length === 0) expect(picks[i]).toBeNull();
            else expect(nodes).toContain(picks[i]);
          });
        }),
      );
    });

    it('is deterministic for the same events and seed', async () => {
      await fc.assert(
        fc.property(events, fc.nat(), (list, seed) => {
          expect(play(make([], seed), list, context)).toEqual(play(make([], seed), list, context));
        }),
      );
    });

    it('gives each node its share after any sequence of events', async () => {
      await fc.assert(
        fc.property(events, fc.integer({ min: 1, max: 400 }), fc.nat(), (list, count, seed) => {
          const balancer = make([['z', 3]], seed);
          const open: Lease[] = [];
          play(balancer, list, context, open);
          for (const { done } of open) done();
          const weights = weightsAfter([{ type: 'add', node: 'z', weight: 3 }, ...list]);
          expectShares(tallyOf(balancer, count), weights);
        }),
      );
    });

    it('picks the same nodes whether or not `nodes` is read in between', async () => {
      await fc.assert(
        fc.property(events, fc.nat(), (list, seed) => {
          const watched = make([], seed);
          const looking = new Proxy(watched, {
            get(target, key) {
              expect(target.nodes).toEqual(target.nodes);
              const value = Reflect.get(target, key, target) as unknown;
              return typeof value === 'function' ? (value.bind(target) as unknown) : value;
            },
          });
          expect(play(looking, list, context)).toEqual(play(make([], seed), list, context));
        }),
      );
    });

    it('throws NoNodeError with the node count when no node is eligible', () => {
      const empty = make([]);
      expect(() => empty.pick(context(0))).toThrow(NoNodeError);
      const down = make(['a', ['b', 0]]);
      down.setAvailable('a', false);
      try {
        down.pick(context(0));
        expect.unreachable();
      } catch (error) {
        expect(isQuorateError(error, 'no-node')).toBe(true);
        expect(error).toMatchObject({ nodes: 2, outcome: 'failed' });
      }
    });

    it('lists nodes in insertion order, and `remove` returns whether the node existed', () => {
      const balancer = make(['b', ['a', 2]]);
      balancer.add('c');
      balancer.add('b', 3);
      expect(balancer.nodes).toEqual(['b', 'a', 'c']);
      expect([balancer.remove('b'), balancer.remove('b')]).toEqual([true, false]);
      expect(balancer.nodes).toEqual(['a', 'c']);
    });

    it('picks a node again once it becomes available', () => {
      const balancer = make(['a']);
      balancer.setAvailable('a', false);
      balancer.setAvailable('nobody', true);
      expect(() => balancer.pick(context(0))).toThrow(NoNodeError);
      balancer.setAvailable('a', true);
      expect(balancer.pick(context(0)).node).toBe('a');
      expect(balancer.nodes).toEqual(['a']);
    });

    it('tolerates `done` being called twice, late, or after the node was removed', () => {
      const balancer = make(['a', 'b']);
      const { done } = balancer.pick(context(0));
      const late = balancer.pick(context(1));
      done();
      done({ failed: true });
      balancer.remove('a');
      balancer.remove('b');
      late.done();
      balancer.add('a');
      late.done();
      expect(balancer.pick(context(2)).node).toBe('a');
    });

    it('lets an unavailable node finish its requests in flight', () => {
      const balancer = make(['a']);
      const lease = balancer.pick(context(0));
      balancer.setAvailable('a', false);
      lease.done();
      balancer.setAvailable('a', true);
      expect(balancer.pick(context(1)).node).toBe('a');
    });

    it('`pickNode` leases any available node, even at weight 0, and otherwise returns undefined', () => {
      const balancer = make(['a', ['b', 0], 'c']);
      balancer.setAvailable('c', false);
      expect(['a', 'b', 'c', 'd'].map((name) => balancer.pickNode(name)?.node)).toEqual([
        'a',
        'b',
        undefined,
        undefined,
      ]);
      balancer.setAvailable('c', true);
      balancer.remove('a');
      expect([balancer.pickNode('c')?.node, balancer.pickNode('a')]).toEqual(['c', undefined]);
    });

    it('counts `pickNode` requests as in flight until they are done', () => {
      const picks = (balancer: Balancer<Context>): string =>
        Array.from({ length: 6 }, (_, i) => balancer.pick(context(i)).node).join('');
      const picked = make(['a', 'b']);
      picked.setAvailable('b', false);
      for (let i = 0; i < 8; i++) picked.pick(context(i));
      picked.setAvailable('b', true);
      if (picks(picked) !== 'bbbbbb') return; // this strategy ignores requests in flight

      const given = make(['a', 'b']);
      const open = Array.from({ length: 8 }, () => given.pickNode('a')!);
      expect(picks(given)).toBe('bbbbbb');
      for (const { done } of open) {
        done();
        done(); // a second call is harmless
      }
      expect(picks(given)).toBe('aaaaaa');
    });

    it('keeps counting the requests in flight of a node that is removed and re-added', () => {
      const picksOf = (balancer: Balancer<Context>): string[] =>
        Array.from({ length: 6 }, (_, i) => balancer.pick(context(i)).node);
      const held = make(['a', 'b']);
      for (let i = 0; i < 8; i++) held.pickNode('a');
      if (picksOf(held).includes('a')) return; // this strategy ignores requests in flight

      const back = make(['a', 'b']);
      const open = Array.from({ length: 8 }, () => back.pickNode('a')!);
      back.remove('a');
      back.add('a');
      // latency-based strategies may probe it once.
      expect(picksOf(back).filter((name) => name === 'a').length).toBeLessThanOrEqual(1);
      back.remove('b');
      for (const { done } of open) done();
      back.add('b'); // b has 5 or 6 requests in flight
      expect(picksOf(back).filter((name) => name === 'a').length).toBeGreaterThanOrEqual(1);
    });

    it('gives each node its share of picks regardless of earlier `pickNode` calls', async () => {
      await fc.assert(
        fc.property(events, fc.array(node), fc.integer({ min: 1, max: 200 }), fc.nat(), (list, given, count, seed) => {
          const balancer = make([['z', 3]], seed);
          const open: Lease[] = [];
          play(balancer, list, context, open);
          for (const name of given) {
            const lease = balancer.pickNode(name);
            if (lease !== undefined) open.push(lease);
          }
          for (const { done } of open) done();
          const weights = weightsAfter([{ type: 'add', node: 'z', weight: 3 }, ...list]);
          expectShares(tallyOf(balancer, count), weights);
        }),
      );
    });

    it.each([-1, NaN, Infinity])('refuses a weight of %d', (weight) => {
      expect(() => make([]).add('a', weight)).toThrow(`weight of a is ${weight}; it must be a number from 0`);
    });

    it('refuses a node without a name', () => {
      expect(() => make([]).add('')).toThrow('node is ""; it must be a name');
    });
  });
}
