import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  ConsistentHashing,
  EarliestDeadlineFirst,
  LeastConnections,
  NginxIpHash,
  PowerOfTwoChoices,
  SmoothWeightedRoundRobin,
  StaticRoundRobin,
  WeightedRandom,
  type Balancer,
} from 'quorate/balancer';
import {
  HealthGate,
  LayerOrderError,
  PreferLocal,
  PriorityLevels,
  SlowStart,
  type SlowStartOptions,
} from 'quorate/balancer/layers';
import { InvalidOptionError } from 'quorate/core';
import { budget } from '../../support/budget.ts';
import { tally } from '../active-nodes.ts';
import { shares, sweep } from './groups.ts';

/** A balancer that records the weights it receives. */
class RecordingBalancer extends WeightedRandom {
  readonly weights = new Map<string, number>();
  /** The number of weight updates. */
  told = 0;

  constructor() {
    super([], { random: () => 0 });
  }

  override add(node: string, weight = 1): void {
    super.add(node, weight);
    this.weights.set(node, weight);
    this.told++;
  }
}

/** Creates a SlowStart that has already served a request, with a manual clock. */
function setUp(options: SlowStartOptions = {}) {
  const time = { now: 5000 };
  const scale = new RecordingBalancer();
  const balancer = new SlowStart(scale, { windowMs: 1000, now: () => time.now, ...options });
  balancer.add('old');
  balancer.pick();
  /** Advances the clock, picks once, and returns the node's effective weight. */
  const weightAfter = (node: string, ms: number): number => {
    time.now += ms;
    balancer.pick();
    return scale.weights.get(node)!;
  };
  return { time, scale, balancer, weightAfter };
}

describe('SlowStart', () => {
  it('shifts traffic gradually back to a recovered priority level or zone', () => {
    const time = { now: 0 };
    const make = (): Balancer => new SmoothWeightedRoundRobin();
    const random = sweep(100);
    const groups = {
      levels: new PriorityLevels({ make, priorityOf: (node) => Number(node.startsWith('b')), random }),
      zones: new PreferLocal({ make, zone: 'a', zoneOf: (node) => node.slice(0, 1), random }),
    };
    for (const inner of Object.values(groups)) {
      const balancer = new SlowStart(inner, { windowMs: 1000, now: () => time.now });
      for (const node of ['a1', 'a2', 'b1', 'b2']) balancer.add(node);
      balancer.pick();
      for (const available of [false, true]) for (const node of ['a1', 'a2']) balancer.setAvailable(node, available);
      const local = [0, 500, 250].map((ms) => {
        time.now += ms;
        return shares(balancer, 100).a;
      });
      expect(local.map((share) => Math.round(10 * share!) / 10)).toEqual([0.1, 0.7, 1]);
    }
  });

  it('does not trigger panic mode while a recovered node is ramping up', () => {
    const levels = new PriorityLevels({
      make: () => new SmoothWeightedRoundRobin(),
      priorityOf: (node) => Number(node.startsWith('b')),
    });
    const balancer = new SlowStart(levels, { now: () => 0 });
    for (const node of ['a1', 'a2', 'a3', 'b1']) balancer.add(node);
    balancer.pick();
    for (const node of ['a1', 'a2']) balancer.setAvailable(node, false);
    for (const available of [false, true]) balancer.setAvailable('b1', available);
    expect(levels.levels.map(({ panics }) => panics)).toEqual([false, false]);
  });

  it("ramps a new node's weight linearly from 10% to its configured value", () => {
    const { balancer, scale, weightAfter } = setUp();
    balancer.add('new', 2);
    expect(scale.weights.get('new')).toBe(0.2);
    expect([50, 50, 150, 250, 490, 10].map((ms) => weightAfter('new', ms))).toEqual([0.2, 0.2, 0.5, 1, 1.98, 2]);
    expect(balancer.starting).toEqual([]);
  });

  it.each([
    { aggression: 1, weights: [0.1, 0.25, 0.5, 0.81, 1] },
    { aggression: 2, weights: [0.1, 0.5, Math.SQRT1_2, 0.9, 1] },
    { aggression: 0.5, weights: [0.1, 0.1, 0.25, 0.6561, 1] },
  ])('follows the formula of Envoy with aggression $aggression', ({ aggression, weights }) => {
    const { balancer, weightAfter } = setUp({ aggression });
    balancer.add('new');
    const grown = [0, 250, 250, 310, 190].map((ms) => weightAfter('new', ms));
    grown.forEach((weight, i) => expect(weight).toBeCloseTo(weights[i]!, 12));
  });

  it('counts at least 1 ms as elapsed, so that a weight is never zero', () => {
    const { balancer, scale } = setUp({ minWeight: 0.01, windowMs: 50 });
    balancer.add('new');
    expect(scale.weights.get('new')).toBe(1 / 50);
  });

  it('does not ramp up nodes that were added before the first request', () => {
    const scale = new RecordingBalancer();
    const balancer = new SlowStart(scale, { now: () => 0 });
    balancer.add('a', 3);
    balancer.setAvailable('a', false);
    balancer.setAvailable('a', true);
    expect(scale.weights.get('a')).toBe(3);
  });

  it('counts `pickNode` as the first request', () => {
    const scale = new RecordingBalancer();
    const balancer = new SlowStart(scale, { now: () => 0 });
    balancer.add('a');
    balancer.pickNode('a');
    balancer.add('b');
    expect(balancer.starting).toEqual(['b']);
  });

  it('ramps up a node that becomes available or healthy again', () => {
    const { balancer, scale } = setUp();
    const outer = new SlowStart(new RecordingBalancer(), { now: () => 0 });
    const gate = new HealthGate(outer);
    gate.add('a');
    gate.add('b');
    gate.pick();
    gate.setHealthy('b', false);
    expect(outer.starting).toEqual([]);
    gate.setHealthy('b', true);
    expect(outer.starting).toEqual(['b']);
    balancer.setAvailable('old', false);
    balancer.setAvailable('old', true);
    expect(scale.weights.get('old')).toBe(0.1);
  });

  it('restarts the ramp of a node that goes down while ramping up', () => {
    const { balancer, weightAfter } = setUp();
    balancer.add('new');
    expect(weightAfter('new', 500)).toBe(0.5);
    balancer.setAvailable('new', false);
    expect(balancer.starting).toEqual([]);
    balancer.setAvailable('new', true);
    expect(weightAfter('new', 100)).toBe(0.1);
    expect(weightAfter('new', 100)).toBe(0.2);
  });

  it('restarts the ramp for a re-added node, but not on a redundant `setAvailable`', () => {
    const { balancer, weightAfter } = setUp();
    balancer.add('new');
    balancer.setAvailable('new', true);
    expect(weightAfter('new', 900)).toBe(0.9);
    balancer.setAvailable('new', true);
    expect(weightAfter('new', 50)).toBe(0.95);
    balancer.remove('new');
    expect(balancer.starting).toEqual([]);
    balancer.add('new');
    expect(weightAfter('new', 50)).toBe(0.1);
  });

  it('applies the current ramp factor to a weight that changes mid-ramp', () => {
    const { balancer, scale, weightAfter } = setUp();
    balancer.add('new', 1);
    weightAfter('new', 500);
    balancer.add('new', 10);
    expect(scale.weights.get('new')).toBe(5);
    expect(weightAfter('new', 500)).toBe(10);
  });

  it('updates a weight about 100 times per window, regardless of the request rate', () => {
    const { balancer, scale, time } = setUp();
    balancer.add('new');
    scale.told = 0;
    for (let i = 0; i < 10_000; i++) {
      time.now += 0.125;
      balancer.pick();
    }
    expect(scale.told).toBeGreaterThan(90);
    expect(scale.told).toBeLessThanOrEqual(101);
    expect(scale.weights.get('new')).toBe(1);
  });

  it('does not read the clock while no node is ramping up', () => {
    let asked = 0;
    const balancer = new SlowStart(new RecordingBalancer(), { now: () => ++asked });
    balancer.add('a');
    for (let i = 0; i < 10; i++) balancer.pick();
    expect(asked).toBe(0);
  });

  it('keeps the weight ratios when all nodes ramp up together', () => {
    const time = { now: 0 };
    const balancer = new SlowStart(new EarliestDeadlineFirst(), { now: () => time.now });
    balancer.add('gone');
    balancer.pick();
    balancer.remove('gone');
    balancer.add('a', 3);
    balancer.add('b');
    expect(Object.fromEntries(tally(balancer, 400))).toEqual({ a: 300, b: 100 });
  });

  it.each<[string, () => Balancer]>([
    ['EarliestDeadlineFirst', () => new EarliestDeadlineFirst()],
    ['SmoothWeightedRoundRobin', () => new SmoothWeightedRoundRobin()],
  ])('with %s, gives a new node a request share that follows its ramping weight', (_, make) => {
    const time = { now: 0 };
    const balancer = new SlowStart(make(), { windowMs: 10_000, now: () => time.now });
    balancer.add('a');
    balancer.pick();
    balancer.add('b');
    let picks = 0;
    let share = 0;
    for (; time.now < 10_000; time.now++) {
      const weight = Math.max(0.1, time.now / 10_000);
      share += weight / (1 + weight);
      if (balancer.pick().node === 'b') picks++;
    }
    // Weights lag by up to 1% of the window, and so does the share. The first pick is also late.
    expect(picks).toBeGreaterThan(share * 0.97);
    expect(picks).toBeLessThan(share * 1.01);
  });

  it('matches the weights of a reference model under random node changes', async () => {
    const node = fc.constantFrom('a', 'b', 'c');
    const event = fc.record({
      node,
      what: fc.constantFrom('add', 'remove', 'up', 'down', 'pick', 'pick'),
      weight: fc.integer({ min: 0, max: 4 }),
      ms: fc.integer({ min: 0, max: 60 }),
    });
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 60 }), (events) => {
        const { time, scale, balancer } = setUp({ windowMs: 100 });
        const since = new Map<string, number>();
        const nodes = new Map<string, { weight: number; up: boolean }>();
        for (const { node, what, weight, ms } of events) {
          time.now += ms;
          const known = nodes.get(node);
          if (what === 'add') {
            balancer.add(node, weight);
            nodes.set(node, { weight, up: known?.up ?? true });
            if (known === undefined) since.set(node, time.now);
          } else if (what === 'remove') {
            balancer.remove(node);
            nodes.delete(node);
          } else if (what === 'up' || what === 'down') {
            const up = what === 'up';
            balancer.setAvailable(node, up);
            if (known !== undefined && up && !known.up) since.set(node, time.now);
            if (known !== undefined) known.up = up;
          } else {
            balancer.pick();
            for (const [name, { weight, up }] of nodes) {
              const grown = Math.min(1, Math.max(0.1, Math.max(1, time.now - since.get(name)!) / 100));
              if (up) expect(scale.weights.get(name)).toBeCloseTo(weight * grown, 9);
            }
          }
        }
      }),
      { numRuns: budget(200, 500) },
    );
  });

  it.each<[string, Balancer<never>]>([
    ['StaticRoundRobin', new StaticRoundRobin()],
    ['NginxIpHash', new NginxIpHash<string>([], { address: (address) => address })],
    ['ConsistentHashing', new ConsistentHashing<string>([], { key: (key) => key })],
  ])('rejects %s as its strategy, and suggests an alternative', (name, strategy) => {
    expect(() => new SlowStart(strategy)).toThrow(LayerOrderError);
    expect(() => new SlowStart(strategy)).toThrow(`${name} cannot be inside SlowStart`);
    expect(() => new SlowStart(strategy)).toThrow('use a strategy such as');
  });

  it('rejects an inner HealthGate or SlowStart', () => {
    expect(() => new SlowStart(new HealthGate(new LeastConnections()))).toThrow('around SlowStart');
    expect(() => new SlowStart(new SlowStart(new LeastConnections()))).toThrow('use one of them');
    expect(() => new HealthGate(new SlowStart(new PowerOfTwoChoices()))).not.toThrow();
  });

  it.each<[keyof SlowStartOptions, number]>([
    ['windowMs', 0],
    ['aggression', 0],
    ['aggression', NaN],
    ['minWeight', 0],
    ['minWeight', 1.01],
  ])('rejects the option %s set to %d', (option, value) => {
    const make = () => new SlowStart(new LeastConnections(), { [option]: value });
    expect(make).toThrow(InvalidOptionError);
    expect(make).toThrow(option);
  });
});

describe('SlowStart around a group that grows', () => {
  const options = { make: () => new EarliestDeadlineFirst(), random: () => 0.99 };

  it.each([
    ['level', () => new PriorityLevels({ ...options, priorityOf: (node) => Number(node === 'far') })],
    ['zone', () => new PreferLocal({ ...options, zone: 'near', zoneOf: (node) => (node === 'far' ? node : 'near') })],
  ])('keeps all requests in a healthy %s when servers are added to it', (_, create) => {
    const balancer = new SlowStart(create(), { now: () => 0 });
    for (const node of ['a', 'b', 'far']) balancer.add(node);
    balancer.pick().done();
    for (const node of 'cdef') balancer.add(node);
    expect(balancer.pick().node).not.toBe('far');
  });
});
