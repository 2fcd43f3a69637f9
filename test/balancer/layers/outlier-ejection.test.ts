import { describe, expect, it } from 'vitest';
import {
  ConsistentHashing,
  LeastConnections,
  PeakEwma,
  replaceNodes,
  RoundRobin,
  WeightedRandom,
} from 'quorate/balancer';
import {
  ConnectionLimits,
  HealthGate,
  LayerOrderError,
  OutlierEjection,
  pickExcept,
  SlowStart,
  TwoLevels,
  type OutlierEjectionOptions,
} from 'quorate/balancer/layers';
import { seededRandom } from 'quorate/core';
import { budget } from '../../support/budget.ts';
import { sequence } from '../active-nodes.ts';

/** Creates OutlierEjection over round robin, with a manual clock. */
function setUp(nodes: string, options: OutlierEjectionOptions = {}) {
  const time = { now: 0 };
  const balancer = new OutlierEjection(new RoundRobin(), { now: () => time.now, ...options });
  for (const node of nodes) balancer.add(node);
  /** Sends failing requests to a node. */
  const fail = (node: string, times = 5): void => {
    for (let i = 0; i < times; i++) balancer.pickNode(node)?.done({ failed: true });
  };
  return { time, balancer, fail };
}

describe('OutlierEjection', () => {
  it('ejects a node for 30 s after five consecutive failures', () => {
    const { time, balancer, fail } = setUp('abc');
    fail('b', 4);
    expect(sequence(balancer, 3)).toBe('abc');
    fail('b', 1);
    expect(balancer.isEjected('b')).toBe(true);
    expect(sequence(balancer, 4)).toBe('acac');
    expect(balancer.pickNode('b')).toBeUndefined();
    time.now = 29_999;
    expect(sequence(balancer, 2)).toBe('ac');
    time.now = 30_000;
    expect(sequence(balancer, 3)).toBe('abc');
  });

  it('`pickNode` also ends an expired ejection', () => {
    const { time, balancer, fail } = setUp('abc');
    fail('b');
    time.now = 30_000;
    expect(balancer.pickNode('b')?.node).toBe('b');
  });

  it('records the result of each lease only once', () => {
    const { balancer } = setUp('ab');
    const picked = ['a', 'b'].map((node) => balancer.pickNode(node)!);
    for (let i = 0; i < 10; i++) picked[0]!.done({ failed: true });
    picked[1]!.done();
    balancer.pickNode('b')!.done({ failed: false });
    expect(balancer.status()).toMatchObject([
      { node: 'a', requests: 1, failures: 1 },
      { node: 'b', requests: 2, failures: 0 },
    ]);
  });

  it('forwards `done` to the inner balancer', () => {
    const balancer = new OutlierEjection(new LeastConnections(), { now: () => 0 });
    for (const node of 'ab') balancer.add(node);
    const [, second] = [balancer.pick(), balancer.pick()];
    second.done();
    expect([second.node, balancer.pick().node]).toEqual(['b', 'b']);
  });

  it('forwards failures to the inner balancer, so that a fast failure does not look fast', () => {
    const time = { now: 0 };
    const now = (): number => time.now;
    const latency = new PeakEwma([], { now, random: () => 0, failureLatencyMs: 1000 });
    const balancer = new OutlierEjection(latency, { now });
    for (const node of 'ab') balancer.add(node);
    for (const failed of [true, false]) {
      const { done } = balancer.pickNode(failed ? 'a' : 'b')!;
      time.now += failed ? 1 : 100;
      done({ failed });
    }
    expect(balancer.pick().node).toBe('b');
  });

  it('tracks ejection and availability independently', () => {
    const { time, balancer, fail } = setUp('abc');
    fail('b');
    balancer.setAvailable('b', false);
    balancer.setAvailable('b', true);
    expect(sequence(balancer, 4)).not.toContain('b');
    balancer.setAvailable('b', false);
    time.now = 30_000;
    expect(sequence(balancer, 4)).not.toContain('b');
    expect(balancer.isEjected('b')).toBe(false);
    balancer.setAvailable('b', true);
    expect(sequence(balancer, 3)).toContain('b');
  });

  it('caps the ejected fraction, without counting nodes that are down for other reasons', () => {
    const { balancer, fail } = setUp('abcdefghijk'); // six of 11 may be ejected
    for (const node of 'ab') balancer.setAvailable(node, false);
    for (const node of 'cdefghij') fail(node);
    expect(balancer.status().map(({ ejectedUntil }) => ejectedUntil !== null)).toEqual(
      Array.from('abcdefghijk', (node) => 'cdefgh'.includes(node)),
    );
  });

  it('never ejects the only node', () => {
    const { balancer, fail } = setUp('a');
    fail('a', 100);
    expect(balancer.pick().node).toBe('a');
  });

  it('ignores late results from a removed node after it is re-added', () => {
    const { balancer, fail } = setUp('abc');
    const late = Array.from({ length: 9 }, () => balancer.pickNode('a')!);
    fail('a');
    balancer.remove('a');
    balancer.add('a');
    for (const { done } of late) done({ failed: true });
    expect(balancer.status().at(-1)).toMatchObject({ node: 'a', requests: 0, multiplier: 0, ejectedUntil: null });
    expect(sequence(balancer, 3)).toContain('a');
  });

  it('calls `onEjection` and `onReturn` after updating the balancer', () => {
    const events: string[] = [];
    const { time, balancer, fail } = setUp('abc', {
      onEjection: (node, reason, forMs) => events.push(`${node} ${reason} ${forMs} ${sequence(balancer, 2)}`),
      onReturn: (node) => events.push(`${node} ${sequence(balancer, 3)}`),
    });
    fail('c');
    time.now = 30_000;
    balancer.pick();
    expect(events).toEqual(['c consecutive-failures 30000 ab', 'c cab']);
  });

  it('still ejects the node, and fails no request, when `onEjection` throws', () => {
    const onEjection = (): never => {
      throw new Error('listener');
    };
    const { balancer, fail } = setUp('abc', { onEjection });
    fail('a');
    expect(sequence(balancer, 2)).toBe('bc');
  });

  it('triggers an inner SlowStart when an ejected node returns', () => {
    const time = { now: 0 };
    const now = (): number => time.now;
    const slowStart = new SlowStart(new WeightedRandom([], { random: seededRandom(1) }), { now });
    const balancer = new OutlierEjection(slowStart, { now });
    for (const node of 'abc') balancer.add(node);
    for (let i = 0; i < 5; i++) balancer.pickNode('b')!.done({ failed: true });
    expect(slowStart.starting).toEqual([]);
    time.now = 30_000;
    balancer.pick();
    expect(slowStart.starting).toEqual(['b']);
  });

  it('reroutes the keys of an ejected node, and restores them when it returns', () => {
    const time = { now: 0 };
    const hashing = new ConsistentHashing<string>([], { key: (key) => key });
    const balancer = new OutlierEjection(hashing, { now: () => time.now });
    for (const node of 'abc') balancer.add(node);
    const home = balancer.pick('key').node;
    for (let i = 0; i < 5; i++) balancer.pick('key').done({ failed: true });
    expect(balancer.pick('key').node).not.toBe(home);
    time.now = 30_000;
    expect(balancer.pick('key').node).toBe(home);
  });

  it('uses an ejected node when all others are down', () => {
    const { balancer, fail } = setUp('ab');
    fail('a');
    balancer.setAvailable('b', false);
    expect([balancer.pick().node, balancer.isEjected('a')]).toEqual(['a', true]);
  });

  it('rejects a nested OutlierEjection, but works inside or outside a HealthGate', () => {
    const deep = new HealthGate(new OutlierEjection(new RoundRobin()));
    expect(() => new OutlierEjection(deep)).toThrow(LayerOrderError);
    expect(() => new OutlierEjection(deep)).toThrow('both would count the same failures');
    expect(() => new OutlierEjection(new HealthGate(new RoundRobin()))).not.toThrow();
    expect(() => new SlowStart(new OutlierEjection(new LeastConnections()))).toThrow('around SlowStart');
  });

  it.each(budget([1], [1, 2, 3]))(
    'ejects only the faulty node when one of ten nodes fails a third of its requests (seed %d)',
    (seed) => {
      const random = seededRandom(seed);
      const ejections: string[] = [];
      const { time, balancer } = setUp('abcdefghij', {
        consecutiveFailures: 20, // high, so that only the success rate causes ejections
        onEjection: (node, reason) => ejections.push(`${node} ${reason}`),
      });
      for (; time.now <= 120_000; time.now += 5) {
        const { node, done } = balancer.pick();
        done({ failed: random() < (node === 'd' ? 1 / 3 : 0.01) });
      }
      // Ejected from 10 to 40 s, from 50 to 110 s, and from 120 s on.
      expect(ejections).toEqual(['d success-rate', 'd success-rate', 'd success-rate']);
    },
  );
});

describe('an ejected server as the last resort', () => {
  it('is picked when the other server is down', () => {
    const { balancer, fail } = setUp('ab');
    balancer.setAvailable('b', false);
    fail('a');
    expect(balancer.pick().node).toBe('a');
  });

  it('is not picked with `lastResort: false`', () => {
    const { balancer, fail } = setUp('ab', { lastResort: false });
    balancer.setAvailable('b', false);
    fail('a');
    expect(() => balancer.pick()).toThrow(expect.objectContaining({ code: 'no-node' }));
  });

  it('is picked when the other group has weight 0', () => {
    const make = () => new RoundRobin();
    const weightOf = (group: string) => Number(group === 'a');
    const balancer = new OutlierEjection(new TwoLevels({ make, groups: make(), groupOf: String, weightOf }), {
      consecutiveFailures: 1,
    });
    replaceNodes(balancer, [...'ab']);
    balancer.pick().done({ failed: true });
    expect(balancer.pick().node).toBe('a');
  });

  it('is not picked when the other server is only full', () => {
    const { balancer, fail } = setUp('');
    const limits = new ConnectionLimits(balancer, { maxPerNode: 1 });
    replaceNodes(limits, [...'ab']);
    fail('a');
    limits.pick();
    expect(() => limits.pick()).toThrow(expect.objectContaining({ code: 'overloaded' }));
  });

  it('takes turns with other ejected servers', () => {
    const { balancer, fail } = setUp('abc', { maxEjected: 1 });
    for (const node of 'ab') fail(node);
    expect([1, 2, 3].map(() => pickExcept(balancer, ['c']).node)).toEqual([...'aba']);
  });

  it('returns after five successes in a row, not counting aborted requests', () => {
    const { balancer, fail } = setUp('ab');
    fail('a');
    for (const result of [{}, { failed: true }, {}, {}, { aborted: true }, {}, {}])
      pickExcept(balancer, ['b']).done(result);
    expect(balancer.isEjected('a')).toBe(true);
    pickExcept(balancer, ['b']).done();
    expect(balancer.isEjected('a')).toBe(false);
  });
});
