import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from 'quorate/core';
import * as balancers from 'quorate/balancer';
import * as layers from 'quorate/balancer/layers';
import type { Balancer } from 'quorate/balancer';

type Make = (nodes?: never) => Balancer<never>;

const key = (): string => 'key';
const strategies: Readonly<Record<string, Make>> = {
  RoundRobin: (nodes) => new balancers.RoundRobin(nodes),
  Random: (nodes) => new balancers.Random(nodes),
  WeightedRandom: (nodes) => new balancers.WeightedRandom(nodes),
  SmoothWeightedRoundRobin: (nodes) => new balancers.SmoothWeightedRoundRobin(nodes),
  StaticRoundRobin: (nodes) => new balancers.StaticRoundRobin(nodes),
  EarliestDeadlineFirst: (nodes) => new balancers.EarliestDeadlineFirst(nodes),
  PowerOfTwoChoices: (nodes) => new balancers.PowerOfTwoChoices(nodes),
  LeastOutstanding: (nodes) => new balancers.LeastOutstanding(nodes),
  LeastConnections: (nodes) => new balancers.LeastConnections(nodes),
  NginxLeastConnections: (nodes) => new balancers.NginxLeastConnections(nodes),
  PeakEwma: (nodes) => new balancers.PeakEwma(nodes),
  LatencyQuantile: (nodes) => new balancers.LatencyQuantile(nodes),
  ConsistentHashing: (nodes) => new balancers.ConsistentHashing(nodes ?? [], { key }),
  NginxIpHash: (nodes) => new balancers.NginxIpHash(nodes ?? [], { address: key }),
};
const make = (): Balancer => new balancers.LeastConnections();
const around: Readonly<Record<string, Make>> = {
  HealthGate: () => new layers.HealthGate(make()),
  OutlierEjection: () => new layers.OutlierEjection(make()),
  SlowStart: () => new layers.SlowStart(make()),
  ConnectionLimits: () => new layers.ConnectionLimits(make(), { maxPerNode: 1 }),
  SessionTable: () => new layers.SessionTable(make(), { key }),
  PriorityLevels: () => new layers.PriorityLevels({ make, priorityOf: () => 0 }),
  Backups: () => new layers.Backups({ make, isBackup: () => false }),
  PreferLocal: () => new layers.PreferLocal({ make, zone: 'eu', zoneOf: () => 'eu' }),
  TwoLevels: () => new layers.TwoLevels({ make, groups: make(), groupOf: () => 'eu' }),
};

describe.each(Object.entries({ ...strategies, ...around }))('%s', (_, makeOne) => {
  it.each(['2', null, [3], true, { weight: 2 }, 2n, NaN, -1, Infinity])('refuses a weight of %s', (weight) => {
    const balancer = makeOne();
    balancer.add('a', 2);
    for (const node of ['a', 'b']) {
      expect(() => balancer.add(node, weight as never)).toThrow(InvalidOptionError);
      expect(() => balancer.add(node, weight as never)).toThrow(`weight of ${node} is `);
    }
    expect([balancer.nodes, balancer.stateOf!('a')]).toMatchObject([['a'], { weight: 2, available: true }]);
  });

  it.each(['', undefined, null, 7, ['a'], { node: 'a' }])('refuses a node whose name is %j', (name) => {
    const balancer = makeOne();
    expect(() => balancer.add(name as never)).toThrow(InvalidOptionError);
    expect(balancer.nodes).toEqual([]);
  });
});

describe.each(Object.entries(strategies))('%s', (_, makeOne) => {
  it.each(['10.0.0.1:80', 5, [, 'a'], [{ node: 'a' }], [[5, 1]], new Map([[5, 1]])])(
    'rejects %j as the node list',
    (nodes) => {
      expect(() => makeOne(nodes as never)).toThrow(InvalidOptionError);
    },
  );

  it('accepts any iterable of names or of name-weight pairs', () => {
    expect(makeOne(new Set(['a', 'b']) as never).nodes).toEqual(['a', 'b']);
    expect(makeOne(new Map([['a', 3]]) as never).stateOf!('a')).toMatchObject({ weight: 3 });
  });
});

const send = (): number => 1;
const calls: Readonly<Record<string, () => unknown>> = {
  'a string for a list, in replaceNodes': () => balancers.replaceNodes(make(), 'a:80'),
  'a string for a list, in an aperture': () => balancers.deterministicAperture('a:80', { client: 0, clients: 1 }),
  'a string for a list, in pickExcept': () => layers.pickExcept(make(), undefined, 'a:80'),
  'a string for a list of proxies': () => balancers.trustedProxies('10.0.0.1'),
  'no name of a header field': () => balancers.headerKey(undefined as never),
  'no name of a cookie': () => balancers.cookieKey(undefined as never),
  'no balancer inside a layer': () => new layers.HealthGate(undefined as never),
  'null inside a layer': () => new layers.OutlierEjection(null as never),
  'no balancer for groups': () => new layers.TwoLevels({ make, groupOf: key } as never),
  'a function that makes nothing': () => new layers.Backups({ make: () => undefined as never, isBackup: () => true }),
  'a hedge of a request that is not idempotent': () => layers.hedged(make(), send, { delayMs: 1 } as never),
};

describe('invalid arguments', () => {
  it.each(Object.entries(calls))('throws InvalidOptionError when given %s', async (_, call) => {
    const refused = (async () => call())();
    await expect(refused).rejects.toThrow(InvalidOptionError);
  });
});

describe('the largest weights', () => {
  const nodes = ['a', 'b', 'c', 'd'].map((node) => [node, 1e150] as const);
  const zones: Readonly<Record<string, Balancer>> = {
    WeightedRandom: new balancers.WeightedRandom(nodes),
    SmoothWeightedRoundRobin: new balancers.SmoothWeightedRoundRobin(nodes),
    NginxLeastConnections: new balancers.NginxLeastConnections(nodes),
    PowerOfTwoChoices: new balancers.PowerOfTwoChoices(nodes),
    TwoLevels: new layers.TwoLevels({
      make,
      groups: new balancers.SmoothWeightedRoundRobin(),
      groupOf: (node) => `zone of ${node}`,
    }),
    PreferLocal: new layers.PreferLocal({ make, zone: 'a', zoneOf: (node) => node, localShareOfClients: 1 }),
  };

  it.each(Object.entries(zones))('%s still gives equal nodes equal shares', (_, balancer) => {
    balancers.replaceNodes(balancer, nodes);
    const counts = new Map<string, number>();
    for (let i = 0; i < 1000; i++) {
      const { node, done } = balancer.pick();
      done();
      counts.set(node, (counts.get(node) ?? 0) + 1);
    }
    expect(Math.min(...nodes.map(([node]) => counts.get(node) ?? 0))).toBeGreaterThan(150);
  });
});

describe('a `random` function that returns values outside [0, 1)', () => {
  const drawing = [
    'Random',
    'WeightedRandom',
    'PowerOfTwoChoices',
    'LeastOutstanding',
    'PeakEwma',
    'RoundRobin',
  ] as const;

  it.each(drawing)('%s throws an error that names `random`', (name) => {
    const Strategy = balancers[name] as new (nodes: string[], options: object) => Balancer;
    for (const wrong of [undefined, 1, -0.1, NaN, Math.random]) {
      const pick = (): unknown => new Strategy(['a', 'b'], { random: () => wrong }).pick();
      expect(pick).toThrow(/^the result of random\(\) is .*; it must be a number from 0 to below 1/);
    }
  });
});
