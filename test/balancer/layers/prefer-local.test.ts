import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import {
  ConnectionLimits,
  HealthGate,
  pickExcept,
  PreferLocal,
  type PreferLocalOptions,
} from 'quorate/balancer/layers';
import { InvalidOptionError, seededRandom } from 'quorate/core';
import { budget } from '../../support/budget.ts';
import { events, play } from '../balancer-suite.ts';
import { addNodes, groupsSuite, OneRequestPerNode, onlyAvailable, shares, sweep } from './groups.ts';

/** Creates a PreferLocal for zone a. A node's zone is its first letter. */
function zones(options: Partial<PreferLocalOptions> = {}): PreferLocal {
  return new PreferLocal({
    make: () => new RoundRobin(),
    zone: 'a',
    zoneOf: (node) => node[0]!,
    random: sweep(1000),
    ...options,
  });
}

groupsSuite('PreferLocal', { make: (make) => zones({ make, random: seededRandom(1) }) });

describe('PreferLocal', () => {
  it.each([
    [4, { a: 1 }],
    [3, { a: 1 }],
    [2, { a: 0.7, b: 0.3 }],
    [1, { a: 0.35, b: 0.65 }],
    [0, { b: 1 }],
  ])(
    'with %d of 4 local nodes available, keeps 1.4 times that fraction of the traffic local',
    (available, expected) => {
      const balancer = zones();
      addNodes(balancer, 'a', 4);
      addNodes(balancer, 'b', 2);
      onlyAvailable(balancer, 'a', available);
      expect(shares(balancer, 1000)).toEqual(expected);
    },
  );

  it('spills over to other zones in proportion to their available weight', () => {
    const balancer = zones();
    addNodes(balancer, 'a', 2);
    addNodes(balancer, 'b', 3);
    addNodes(balancer, 'c', 2, 2);
    addNodes(balancer, 'd', 5, 0);
    onlyAvailable(balancer, 'a', 1); // 70 % stays
    onlyAvailable(balancer, 'b', 2);
    expect(shares(balancer, 1000)).toEqual({ a: 0.7, b: 0.1, c: 0.2 });
  });

  it.each([
    [0.25, 1],
    [0.5, 0.5],
    [0.75, 1 / 3],
    [1, 0.25],
    [0.1, 1],
  ])(
    'with `localShareOfClients` %d and a quarter of the nodes local, `localShare` is %d',
    (localShareOfClients, share) => {
      const balancer = zones({ localShareOfClients });
      addNodes(balancer, 'a', 2);
      addNodes(balancer, 'b', 6);
      expect(balancer.localShare).toBeCloseTo(share, 12);
      expect(shares(balancer, 1000).a).toBeCloseTo(share, 2);
    },
  );

  it('uses the smaller of the health-based and capacity-based local shares', () => {
    const balancer = zones({ localShareOfClients: 0.5 });
    addNodes(balancer, 'a', 10);
    addNodes(balancer, 'b', 2);
    expect(balancer.localShare).toBe(1);
    onlyAvailable(balancer, 'a', 2); // half of all available nodes, but a fifth of the zone
    expect(balancer.localShare).toBeCloseTo(1.4 * 0.2, 12);
    addNodes(balancer, 'b', 18);
    expect(balancer.localShare).toBeCloseTo(2 / 20 / 0.5, 12);
  });

  it('keeps all traffic local when no other zone has an available node', () => {
    const balancer = zones({ localShareOfClients: 1 });
    addNodes(balancer, 'a', 100);
    onlyAvailable(balancer, 'a', 1);
    expect(balancer.localShare).toBe(1);
    addNodes(balancer, 'b', 1);
    onlyAvailable(balancer, 'b', 0);
    expect(shares(balancer, 100)).toEqual({ a: 1 });
  });

  it('sends all traffic to other zones when the local zone has no nodes', () => {
    const balancer = zones({ zone: 'nowhere' });
    addNodes(balancer, 'a', 1);
    addNodes(balancer, 'b', 3);
    expect(balancer.localShare).toBe(0);
    expect(shares(balancer, 1000)).toEqual({ a: 0.25, b: 0.75 });
  });

  it('keeps only the available fraction local with `overprovisioning: 1`', () => {
    const balancer = zones({ overprovisioning: 1 });
    addNodes(balancer, 'a', 4);
    addNodes(balancer, 'b', 1);
    onlyAvailable(balancer, 'a', 3);
    expect(balancer.localShare).toBe(0.75);
  });

  it.each(budget([1], [1, 2, 3]))('picks zones by their shares, within sampling error (seed %d)', (seed) => {
    const balancer = zones({ random: seededRandom(seed) });
    addNodes(balancer, 'a', 2);
    addNodes(balancer, 'b', 1);
    addNodes(balancer, 'c', 2);
    onlyAvailable(balancer, 'a', 1);
    const found = shares(balancer, 40_000);
    const expected = { a: 0.7, b: 0.1, c: 0.2 };
    for (const [zone, share] of Object.entries(expected))
      expect(Math.abs(found[zone]! - share)).toBeLessThan(5 * Math.sqrt((share * (1 - share)) / 40_000));
  });

  it('spreads retries over the other zones by their weights', () => {
    const balancer = zones({ random: seededRandom(5) });
    addNodes(balancer, 'a', 1);
    addNodes(balancer, 'b', 1);
    addNodes(balancer, 'c', 3);
    const picks = budget(1500, 8000);
    const found = shares({ pick: () => pickExcept(balancer, undefined, ['a0']) }, picks);
    expect(Object.keys(found).sort()).toEqual(['b', 'c']);
    expect(Math.abs(found.b! - 0.25)).toBeLessThan(5 * Math.sqrt((0.25 * 0.75) / picks));
  });

  it('falls back to the local zone first when the chosen zone is full', () => {
    const balancer = zones({ make: () => new OneRequestPerNode(), random: () => 0.9 });
    for (const node of ['a0', 'a1', 'a2', 'b0', 'c0']) balancer.add(node);
    onlyAvailable(balancer, 'a', 1); // 47 % stays local, so 0.9 selects another zone
    expect([balancer.pick().node, balancer.pick().node]).toEqual(['c0', 'a0']);
    expect(balancer.pick().node).toBe('b0');
  });

  it('accounts for nodes that an outer layer marks unhealthy', () => {
    const balancer = new HealthGate(zones());
    addNodes(balancer, 'a', 2);
    addNodes(balancer, 'b', 2);
    balancer.setHealthy('a0', false);
    expect(shares(balancer, 1000)).toEqual({ a: 0.7, b: 0.3 });
  });

  it('calls `random` once per pick', () => {
    let draws = 0;
    const balancer = zones({ random: () => (draws++, 0.5) });
    addNodes(balancer, 'a', 3);
    for (let i = 0; i < 5; i++) balancer.pick();
    expect(draws).toBe(5);
  });

  it('matches a reference formula for `localShare` after any events', async () => {
    const shareOfClients = fc.double({ min: 0.01, max: 1, noNaN: true });
    await fc.assert(
      fc.property(events, shareOfClients, (list, localShareOfClients) => {
        const zoneOf = (node: string): string => (node < 'd' ? 'a' : 'b');
        const balancer = zones({ zoneOf, localShareOfClients });
        const nodes = new Map<string, { weight: number; available: boolean }>();
        for (const event of list) {
          play(balancer, [event], () => undefined);
          if (event.type === 'add')
            nodes.set(event.node, { available: true, ...nodes.get(event.node), weight: event.weight });
          else if (event.type === 'remove') nodes.delete(event.node);
          else if (event.type === 'setAvailable' && nodes.has(event.node))
            nodes.get(event.node)!.available = event.available;
          const hosts = [...nodes].filter(([, { weight }]) => weight > 0);
          const local = hosts.filter(([node]) => zoneOf(node) === 'a');
          const up = hosts.filter(([, { available }]) => available);
          const localUp = up.filter(([node]) => zoneOf(node) === 'a');
          const weigh = (some: typeof hosts): number => some.reduce((sum, [, { weight }]) => sum + weight, 0);
          const some = Math.min(
            1,
            (1.4 * localUp.length) / local.length,
            weigh(localUp) / weigh(up) / localShareOfClients,
          );
          const expected = localUp.length === 0 ? 0 : localUp.length === up.length ? 1 : some;
          expect(balancer.localShare).toBeCloseTo(expected, 12);
        }
      }),
    );
  });

  it.each([
    [{ overprovisioning: 0.9 }, 'overprovisioning'],
    [{ localShareOfClients: 2 }, 'localShareOfClients'],
    [{ zone: 1 as never }, 'zone'],
  ])('rejects the invalid options %j', (options, name) => {
    expect(() => zones(options)).toThrow(InvalidOptionError);
    expect(() => zones(options)).toThrow(`${name} is`);
  });

  it('rejects a `zoneOf` that returns undefined', () => {
    expect(() => zones({ zoneOf: () => undefined as never }).add('a')).toThrow('zone of a is undefined');
  });
});

it('PreferLocal finds the only zone with capacity among twelve zones', () => {
  const nodes = [...'abcdefghijkl'];
  const make = () => new ConnectionLimits(new RoundRobin(), { maxPerNode: 1 });
  const zones = new PreferLocal({ make, zone: 'a', zoneOf: (node) => node, random: () => 0 });
  for (const node of nodes) zones.add(node);
  expect(nodes.map(() => zones.pick().node)).toEqual(nodes);
});
