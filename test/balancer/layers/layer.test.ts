import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  ConsistentHashing,
  LeastConnections,
  NoNodeError,
  RoundRobin,
  StaticRoundRobin,
  WeightedRandom,
  type Balancer,
  type Lease,
} from 'quorate/balancer';
import {
  HealthGate,
  Layer,
  LayerOrderError,
  OutlierEjection,
  pickExcept,
  SlowStart,
  type HealthGateOptions,
} from 'quorate/balancer/layers';
import { InvalidOptionError, isQuorateError } from 'quorate/core';
import { allOf, HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';
import { catchWarnings } from '../../support/warnings.ts';
import { sequence } from '../active-nodes.ts';
import { events, pickable, play, withEqualWeights } from '../balancer-suite.ts';

/** A test layer that blocks the nodes in `closed` and multiplies weights by `factors`. */
class Gate extends Layer {
  readonly closed = new Set<string>();
  readonly factors = new Map<string, number>();
  readonly heard: string[] = [];

  close(node: string, closed = true): void {
    if (closed) this.closed.add(node);
    else this.closed.delete(node);
    this.tell(node);
  }

  scale(node: string, factor: number): void {
    this.factors.set(node, factor);
    this.tell(node);
  }

  protected override allows(node: string): boolean {
    return !this.closed.has(node);
  }

  protected override factor(node: string): number {
    return this.factors.get(node) ?? 1;
  }

  protected override added(node: string): void {
    this.heard.push(`added ${node}`);
  }

  protected override removed(node: string): void {
    this.heard.push(`removed ${node}`);
  }

  protected override availabilityChanged(node: string, available: boolean): void {
    this.heard.push(`${node} ${available}`);
  }
}

/** A balancer that records the weights it receives. */
class RecordingBalancer extends WeightedRandom {
  readonly weights = new Map<string, number>();

  override add(node: string, weight = 1): void {
    super.add(node, weight);
    this.weights.set(node, weight);
  }
}

/** Two gates around a round robin, with nodes. */
function twoGates(nodes: string): { inner: Gate; outer: Gate } {
  const inner = new Gate(new RoundRobin());
  const outer = new Gate(inner);
  for (const node of nodes) outer.add(node);
  return { inner, outer };
}

describe('Layer', () => {
  it('excludes a node while either of two layers blocks it, in any unblocking order', () => {
    const { inner, outer } = twoGates('ab');
    inner.close('a');
    outer.close('a');
    expect(sequence(outer, 2)).toBe('bb');
    outer.close('a', false);
    expect(sequence(outer, 2)).toBe('bb');
    inner.close('a', false);
    expect(sequence(outer, 2)).toBe('ab');
    outer.close('a');
    inner.close('a');
    inner.close('a', false);
    expect(sequence(outer, 2)).toBe('bb');
  });

  it('multiplies the configured weight by the factors of all layers', () => {
    const strategy = new RecordingBalancer();
    const inner = new Gate(strategy);
    const outer = new Gate(inner);
    outer.add('a', 3);
    expect(strategy.weights.get('a')).toBe(3);
    inner.scale('a', 0.5);
    outer.scale('a', 4);
    expect(strategy.weights.get('a')).toBe(6);
    outer.add('a', 10);
    expect(strategy.weights.get('a')).toBe(20);
    inner.scale('a', 1);
    expect(strategy.weights.get('a')).toBe(40);
  });

  it('applies `factor` and `allows` as soon as a node is added', () => {
    const strategy = new RecordingBalancer();
    const gate = new Gate(strategy);
    gate.factors.set('a', 0.1);
    gate.closed.add('a');
    gate.add('a', 10);
    expect(strategy.weights.get('a')).toBe(1);
    expect(() => gate.pick()).toThrow(NoNodeError);
  });

  it.each([-1, NaN, Infinity])('rejects a weight of %d without side effects, for new and existing nodes', (weight) => {
    const strategy = new RecordingBalancer();
    const gate = new Gate(strategy);
    expect(() => gate.add('a', weight)).toThrow(InvalidOptionError);
    expect([gate.nodes, strategy.nodes, gate.heard]).toEqual([[], [], []]);
    gate.add('a', 2);
    expect(() => gate.add('a', weight)).toThrow(InvalidOptionError);
    gate.scale('a', 3); // sends the weight to the strategy again
    expect(strategy.weights.get('a')).toBe(6);
  });

  it('keeps the old weight when the inner balancer rejects a new weight', () => {
    const gate = new HealthGate(new StaticRoundRobin([]));
    gate.add('a', 3);
    expect(() => gate.add('a', 0.5)).toThrow('weight of a is 0.5');
    expect(gate.stateOf('a')).toMatchObject({ weight: 3 });
  });

  it('ignores updates for unknown nodes', () => {
    const { inner, outer } = twoGates('a');
    outer.close('b');
    outer.scale('b', 2);
    outer.setAvailable('b', true);
    expect([outer.nodes, inner.nodes]).toEqual([['a'], ['a']]);
    expect(outer.remove('b')).toBe(false);
  });

  it('calls its hooks once per real change, and not for no-ops', () => {
    const { outer } = twoGates('a');
    outer.add('a', 2);
    outer.setAvailable('a', true);
    outer.setAvailable('a', false);
    outer.setAvailable('a', false);
    outer.close('a');
    outer.remove('a');
    outer.remove('a');
    expect(outer.heard).toEqual(['added a', 'a false', 'removed a']);
  });

  it('removes a node from all layers, and treats it as new when re-added', () => {
    const { inner, outer } = twoGates('ab');
    outer.setAvailable('a', false);
    expect(outer.remove('a')).toBe(true);
    expect([outer.nodes, inner.nodes]).toEqual([['b'], ['b']]);
    outer.add('a');
    expect(outer.nodes).toEqual(['b', 'a']);
    expect(sequence(outer, 2)).toBe('ba');
  });

  it('`pickNode` returns a lease unless a layer blocks the node', () => {
    const { inner, outer } = twoGates('ab');
    expect(outer.pickNode('b')?.node).toBe('b');
    inner.close('b');
    expect(outer.pickNode('b')).toBeUndefined();
    expect(outer.pickNode('c')).toBeUndefined();
  });

  it('lets a subclass wrap the leases from both `pick` and `pickNode`', () => {
    class Named extends Layer {
      protected override given({ node, done }: Lease): Lease {
        return { node: `${node}!`, done };
      }
    }
    const balancer = new Named(new Named(new RoundRobin()));
    balancer.add('a');
    expect([balancer.pick().node, balancer.pickNode('a')?.node, balancer.pickNode('b')]).toEqual([
      'a!!',
      'a!!',
      undefined,
    ]);
  });

  it('rejects an inner balancer that already has nodes', () => {
    expect(() => new Gate(new RoundRobin(['a']))).toThrow('inner is an object; it must be an empty balancer');
  });

  it('behaves like the inner balancer when it blocks and scales nothing', async () => {
    await fc.assert(
      fc.property(events, (list) => {
        const plain = play(new LeastConnections(), list, () => undefined);
        expect(play(new Gate(new Gate(new LeastConnections())), list, () => undefined)).toEqual(plain);
      }),
    );
  });

  it('passes the context to the inner balancer', () => {
    const balancer = new HealthGate<string>(new ConsistentHashing<string>([], { key: (key) => key }));
    for (const node of 'abc') balancer.add(node);
    const { node } = balancer.pick('key');
    for (let i = 0; i < 5; i++) expect(balancer.pick('key').node).toBe(node);
    balancer.setHealthy(node, false);
    expect(balancer.pick('key').node).not.toBe(node);
  });
});

describe('HealthGate', () => {
  it('tracks availability and health independently', () => {
    const balancer = new HealthGate(new RoundRobin());
    for (const node of 'ab') balancer.add(node);
    balancer.setAvailable('a', false);
    balancer.setHealthy('a', false);
    balancer.setHealthy('a', true);
    expect(sequence(balancer, 2)).toBe('bb');
    balancer.setHealthy('a', false);
    balancer.setAvailable('a', true);
    expect(sequence(balancer, 2)).toBe('bb');
    balancer.setHealthy('a', true);
    expect(sequence(balancer, 2)).toBe('ab');
  });

  it('treats a new or re-added node as healthy', () => {
    const balancer = new HealthGate(new RoundRobin());
    balancer.setHealthy('a', false); // the node has not been added yet
    balancer.add('a');
    expect(balancer.isHealthy('a')).toBe(true);
    balancer.setHealthy('a', false);
    expect(balancer.isHealthy('a')).toBe(false);
    balancer.remove('a');
    balancer.add('a');
    expect(balancer.pick().node).toBe('a');
  });

  it('takes initial health and updates from a source, and unsubscribes on close', () => {
    const unhealthy = new Set(['b']);
    let tell: (node: string, healthy: boolean) => void = () => expect.unreachable();
    let unsubscribed = 0;
    const balancer = new HealthGate(new RoundRobin(), {
      source: {
        isHealthy: (node) => !unhealthy.has(node),
        subscribe: (listener) => {
          tell = listener;
          return () => unsubscribed++;
        },
      },
    });
    for (const node of 'abc') balancer.add(node);
    expect(sequence(balancer, 4)).toBe('acac');
    tell('b', true);
    tell('a', false);
    expect(sequence(balancer, 2)).toBe('bc');
    balancer.close();
    expect(unsubscribed).toBe(1);
    expect(sequence(balancer, 2)).toBe('bc');
  });
});

describe('HealthGate and OutlierEjection', () => {
  const ejecting = { now: () => 0, consecutiveFailures: 1, maxEjected: 1 };

  /** Nests both layers, with node b already ejected. `options.source` may report its recovery. */
  function failing(gateIsOutside: boolean, options: HealthGateOptions = {}) {
    const returned: string[] = [];
    const ejection = { ...ejecting, onReturn: (node: string) => returned.push(node) };
    const balancer = gateIsOutside
      ? new HealthGate(new OutlierEjection(new RoundRobin(), ejection), options)
      : new OutlierEjection(new HealthGate(new RoundRobin(), options), ejection);
    const gate = (gateIsOutside ? balancer : balancer.inside[0]) as HealthGate;
    for (const node of 'ab') balancer.add(node);
    balancer.pickNode('b')!.done({ failed: true });
    expect(sequence(balancer, 2)).toBe('aa');
    return { balancer, gate, returned };
  }

  it.each([true, false])(
    'an ejection ends when the node becomes healthy again (HealthGate is the outer layer: %s)',
    (gateIsOutside) => {
      const { balancer, gate, returned } = failing(gateIsOutside);
      gate.setHealthy('b', true); // no effect: b was never marked unhealthy
      expect(sequence(balancer, 2)).toBe('aa');
      gate.setHealthy('b', false);
      gate.setHealthy('b', true);
      expect(sequence(balancer, 2)).toBe('ba');
      expect(returned).toEqual(['b']);
    },
  );

  it('a recovered node stays ejected with `endsEjections: false`', () => {
    const { balancer, gate } = failing(true, { endsEjections: false });
    gate.setHealthy('b', false);
    gate.setHealthy('b', true);
    expect(sequence(balancer, 2)).toBe('aa');
  });

  it('an ejection ends when the node restarts before health checks mark it unhealthy', async () => {
    catchWarnings();
    const clock = new VirtualClock();
    const results = [true, true, false]; // and then true
    const check = (node: string): unknown =>
      node === 'b' && results.shift() === false ? Promise.reject(new Error('refused')) : null;
    const source = new HealthChecks({ clock, check, firstCheckWithinMs: 0, jitter: 0 });
    source.add('b');
    await clock.run(3000);
    const { balancer, gate } = failing(true, { source: allOf(source) });
    await clock.run(3000);
    expect([gate.isHealthy('b'), sequence(balancer, 2)]).toEqual([true, 'aa']);
    await clock.run(3000);
    expect(sequence(balancer, 2)).toBe('ba');
    gate.close();
    await source.close();
  });
});

describe('pickExcept', () => {
  it('skips the excluded nodes for that pick only', () => {
    const balancer = new HealthGate(new LeastConnections());
    for (const node of 'abc') balancer.add(node);
    expect(pickExcept(balancer, undefined, ['a', 'b']).node).toBe('c');
    expect(pickExcept(balancer, undefined, []).node).toBe('a');
    expect(sequence(balancer, 3)).toBe('bca');
  });

  it('skips an excluded node whose ejection expires during the pick', () => {
    let now = 0;
    const options = { now: () => now, consecutiveFailures: 1, maxEjected: 0.6, baseEjectionMs: 1000 };
    const balancer = new OutlierEjection(new RoundRobin(), options);
    for (const node of 'ab') balancer.add(node);
    balancer.pickNode('b')!.done({ failed: true });
    expect(balancer.isEjected('b')).toBe(true);
    now = 1000;
    expect(() => pickExcept(balancer, undefined, ['a', 'b'])).toThrow(NoNodeError);
    expect(sequence(balancer, 2)).toBe('ab');
  });

  it('skips an excluded node that is in slow start', () => {
    let now = 0;
    const balancer = new SlowStart(new WeightedRandom([], { random: () => 0.5 }), { now: () => now, windowMs: 1000 });
    balancer.add('a');
    balancer.pick().done();
    balancer.add('b');
    now = 600;
    expect(() => pickExcept(balancer, undefined, ['a', 'b'])).toThrow(NoNodeError);
  });

  it('restores the excluded nodes when the pick throws', () => {
    const balancer = new HealthGate(new RoundRobin());
    for (const node of 'ab') balancer.add(node);
    expect(() => pickExcept(balancer, undefined, ['a', 'b', 'nobody'])).toThrow(NoNodeError);
    expect(sequence(balancer, 2)).toBe('ab');
  });

  it('does not re-enable excluded nodes that were already unavailable or unhealthy', () => {
    const balancer = new HealthGate(new RoundRobin());
    for (const node of 'abc') balancer.add(node);
    balancer.setAvailable('a', false);
    balancer.setHealthy('b', false);
    expect(pickExcept(balancer, undefined, ['a', 'b']).node).toBe('c');
    expect(sequence(balancer, 2)).toBe('cc');
    expect(() => pickExcept(balancer, undefined, ['a', 'b', 'c'])).toThrow(NoNodeError);
    expect(sequence(balancer, 1)).toBe('c');
  });

  it('triggers neither slow start nor layer hooks', () => {
    const gate = new Gate(new LeastConnections());
    const balancer = new SlowStart(gate, { now: () => 0 });
    for (const node of 'ab') balancer.add(node);
    balancer.pick();
    pickExcept(balancer, undefined, ['a']);
    expect(balancer.starting).toEqual([]);
    expect(gate.heard).toEqual(['added a', 'added b']);
  });

  it('picks the next preferred node of a consistent hash', () => {
    const balancer = new ConsistentHashing<string>(['a', 'b', 'c'], { key: (key) => key });
    const first = balancer.pick('key').node;
    const second = pickExcept(balancer, 'key', [first]).node;
    balancer.setAvailable(first, false);
    expect(balancer.pick('key').node).toBe(second);
  });

  it('picks an eligible, non-excluded node after any events, and leaves eligibility unchanged', async () => {
    const node: fc.Arbitrary<string> = fc.constantFrom('a', 'b', 'c', 'd', 'e');
    await fc.assert(
      fc.property(events.map(withEqualWeights), fc.array(node), (list, except) => {
        const balancer: Balancer = new HealthGate(new RoundRobin());
        play(balancer, list, () => undefined);
        const eligible = pickable([...list, { type: 'pick' }]).at(-1)!;
        const left = eligible.filter((one) => !except.includes(one));
        if (left.length === 0) expect(() => pickExcept(balancer, undefined, except)).toThrow(NoNodeError);
        else expect(left).toContain(pickExcept(balancer, undefined, except).node);
        const round = Array.from(eligible, () => balancer.pick().node);
        expect(round.sort()).toEqual(eligible.sort());
      }),
    );
  });

  it('can be called without a context', () => {
    expect(pickExcept(new RoundRobin(['a', 'b']), ['a']).node).toBe('b');
  });
});

describe('LayerOrderError', () => {
  it('names both layers and the reason in its message', () => {
    const error = new LayerOrderError('Outer', 'Inner', 'it would do nothing; leave it out');
    expect(error.message).toBe('Inner cannot be inside Outer: it would do nothing; leave it out');
    expect(isQuorateError(error, 'layer-order')).toBe(true);
  });

  it('is also thrown for an indirectly nested layer', () => {
    const deep = new Gate(new HealthGate(new Gate(new LeastConnections())));
    expect(() => new SlowStart(deep)).toThrow('HealthGate cannot be inside SlowStart');
  });
});
