import { describe, expect, it } from 'vitest';
import * as strategies from 'quorate/balancer';
import { ConsistentHashing, replaceNodes, ReportedWeights, type Balancer, type Lease } from 'quorate/balancer';
import * as layers from 'quorate/balancer/layers';
import { seededRandom } from 'quorate/core';
import { WeightedLeastBusy } from '../../src/traffic/http/weighted-least-busy.ts';

let time = 0;
const options = () => ({ random: seededRandom(1), now: () => time });

// `LeastConnections` and `NginxLeastConnections` are missing: they pick exactly as HAProxy and nginx do.
const STRATEGIES: Record<string, () => Balancer> = {
  RoundRobin: () => new strategies.RoundRobin(),
  Random: () => new strategies.Random([], options()),
  WeightedRandom: () => new strategies.WeightedRandom([], options()),
  PowerOfTwoChoices: () => new strategies.PowerOfTwoChoices([], options()),
  LeastOutstanding: () => new strategies.LeastOutstanding([], options()),
  PeakEwma: () => new strategies.PeakEwma([], options()),
  LatencyQuantile: () => new strategies.LatencyQuantile([], options()),
  EarliestDeadlineFirst: () => new strategies.EarliestDeadlineFirst(),
  SmoothWeightedRoundRobin: () => new strategies.SmoothWeightedRoundRobin(),
  StaticRoundRobin: () => new strategies.StaticRoundRobin(),
  'ConsistentHashing without a key': () => new ConsistentHashing<void>([], { key: () => null }),
  'the default of HTTP pools': () => new WeightedLeastBusy(),
};

const LAYERS: Record<string, (make: () => Balancer) => Balancer> = {
  HealthGate: (make) => new layers.HealthGate(make()),
  OutlierEjection: (make) => new layers.OutlierEjection(make()),
  SlowStart: (make) => new layers.SlowStart(make()),
  ConnectionLimits: (make) => new layers.ConnectionLimits(make(), { maxPerNode: 1000 }),
  SessionTable: (make) => new layers.SessionTable<void>(make(), { key: () => null }),
  Backups: (make) => new layers.Backups({ make, isBackup: () => false }),
  PriorityLevels: (make) => new layers.PriorityLevels({ make, priorityOf: () => 0 }),
  PreferLocal: (make) => new layers.PreferLocal({ make, zone: 'a', zoneOf: () => 'a' }),
  TwoLevels: (make) => new layers.TwoLevels({ make, groups: make(), groupOf: String }),
};

/** The canary's percentage of the requests, of which `concurrency` are open at a time and end in random order. */
function canaryPercent(balancer: Balancer, concurrency: number, requests: number): number {
  const random = seededRandom(2);
  const open: Lease[] = [];
  let count = 0;
  for (let i = 0; i < requests; i++) {
    const lease = balancer.pick();
    if (lease.node === 'canary') count++;
    time += -10 * Math.log(1 - random());
    if (open.push(lease) === concurrency) open.splice(Math.floor(random() * concurrency), 1)[0]!.done();
  }
  return (100 * count) / requests;
}

function expectShare(balancer: Balancer, percent: number, concurrency: number, stableCount = 1): void {
  for (let i = 0; i < stableCount; i++) balancer.add(`stable-${i}`, (100 - percent) / stableCount);
  balancer.add('canary', percent);
  const ratio = canaryPercent(balancer, concurrency, 20_000 / percent) / percent;
  expect(ratio).toBeGreaterThan(0.72);
  expect(ratio).toBeLessThan(1.28);
}

describe.each(Object.entries(STRATEGIES))('%s', (name, make) => {
  describe.each([1, 10])('gives a canary of %d percent its share', (percent) => {
    it.each([1, 4, 8, 15, 50, 200])('with %d open requests', (concurrency) => {
      expectShare(make(), percent, concurrency);
      expectShare(make(), percent, concurrency, 3);
    });
  });

  const refusesSlowStart = name === 'StaticRoundRobin' || name.startsWith('ConsistentHashing');
  const usable = Object.entries(LAYERS).filter(([layer]) => !(layer === 'SlowStart' && refusesSlowStart));
  it.each(usable)('gives a canary its share under %s', (_, wrap) => {
    expectShare(wrap(make), 10, 1);
    expectShare(wrap(make), 10, 20);
  });

  it('refuses a weight that it could not sum', () => {
    expect(() => make().add('a', 1e151)).toThrow(expect.objectContaining({ option: 'weight of a' }));
  });
});

it.each(['PowerOfTwoChoices', 'LeastOutstanding', 'PeakEwma'])('%s avoids a canary that hangs', (name) => {
  const balancer = STRATEGIES[name]!();
  replaceNodes(balancer, { stable: 90, canary: 10 });
  const hung = Array.from({ length: 1000 }, () => {
    const { node, done } = balancer.pick();
    if (node === 'stable') done();
    return node;
  });
  expect(hung.filter((node) => node === 'canary')).toHaveLength(2);
});

describe.each(['PeakEwma', 'LatencyQuantile'])('%s with unequal weights', (name) => {
  function countOf(counted: string, latencyOf: (node: string, request: number) => number, canary = 10): number {
    const balancer = STRATEGIES[name]!();
    replaceNodes(balancer, { stable: 100 - canary, canary });
    let count = 0;
    for (let i = 0; i < 1000; i++) {
      const { node, done } = balancer.pick();
      time += latencyOf(node, i);
      done();
      if (node === counted) count++;
    }
    return count;
  }

  it.each([10, 40, 60])('avoids a far slower server that has %d percent of the weight', (percent) => {
    expect(countOf('canary', (node) => (node === 'canary' ? 100 : 1), percent)).toBeLessThan(40);
  });

  it.each([1, 10, 25])('keeps a far faster canary of %d percent at its share', (percent) => {
    expect(countOf('canary', (node) => (node === 'canary' ? 5 : 20), percent)).toBeLessThan(percent * 12 + 5);
  });

  it('keeps a far faster canary at its share with 20 open requests', () => {
    const balancer = STRATEGIES[name]!();
    replaceNodes(balancer, { stable: 99, canary: 1 });
    const open: (Lease & { endsAt: number })[] = [];
    let count = 0;
    for (let i = 0; i < 10_000; i++) {
      const lease = balancer.pick();
      if (lease.node === 'canary') count++;
      if (open.push({ ...lease, endsAt: time + (lease.node === 'canary' ? 5 : 20) }) < 20) continue;
      const first = open.sort((a, b) => a.endsAt - b.endsAt).shift()!;
      time = first.endsAt;
      first.done();
    }
    expect(count).toBeLessThan(130);
  });

  it('does not move the load to a canary after one slow response', () => {
    expect(countOf('canary', (_, request) => (request % 100 === 50 ? 100 : 1))).toBeLessThan(130);
  });
});

it('clients of RoundRobin that start at random reach a canary with their first request, by its weight', () => {
  const firstPicks = Array.from({ length: 100 }, (_, client) => {
    const balancer = new strategies.RoundRobin({ stable: 90, canary: 10 }, { random: () => (client + 0.5) / 1000 });
    return balancer.pick().node;
  });
  expect(firstPicks.filter((node) => node === 'canary')).toHaveLength(10);
});

it('ReportedWeights multiplies a listed weight by the reported one, once', () => {
  const balancer = new strategies.RoundRobin();
  const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
  replaceNodes(weights, { stable: 90, canary: 10 });
  weights.report('stable', { requestsPerSecond: 300, utilization: 1 }, 0);
  weights.report('canary', { requestsPerSecond: 100, utilization: 1 }, 0);
  for (const now of [1, 2]) weights.update(now);
  expect(balancer.nodes.map((node) => balancer.stateOf(node)!.weight)).toEqual([135, 5]);
  expect(weights.stateOf('canary')!.weight).toBe(10);
});
