import { expect, it } from 'vitest';
import { ConsistentHashing, EarliestDeadlineFirst, RoundRobin } from 'quorate/balancer';
import { PreferLocal, PriorityLevels, SlowStart, TwoLevels } from 'quorate/balancer/layers';
import { seededRandom } from 'quorate/core';

it('SlowStart returns load gradually to a zone inside a priority level', () => {
  let time = 0;
  const make = () =>
    new PreferLocal({
      make: () => new EarliestDeadlineFirst(),
      zone: 'near',
      zoneOf: (node) => node,
      random: () => 0.5,
    });
  const balancer = new SlowStart(new PriorityLevels({ make, priorityOf: () => 0 }), { now: () => time });
  for (const node of ['near', 'far']) balancer.add(node);
  expect(balancer.pick().node).toBe('near');
  balancer.setAvailable('near', false);
  balancer.setAvailable('near', true);
  expect(balancer.pick().node).toBe('far');
  time = 30_000;
  expect(balancer.pick().node).toBe('near');
});

it('a key keeps its priority level when a TwoLevels inside picks its groups by that key', () => {
  const make = () =>
    new TwoLevels<number>({
      groups: new ConsistentHashing<number>([], { key: (key) => key }),
      groupOf: (node) => node,
      make: () => new RoundRobin(),
    });
  const balancer = new PriorityLevels({ make, priorityOf: (node) => Number(node === 'us'), random: seededRandom(1) });
  for (const node of ['eu-1', 'eu-2', 'us']) balancer.add(node);
  balancer.setAvailable('eu-1', false);
  const placement = () => Array.from({ length: 100 }, (_, key) => balancer.pick(key).node);
  expect(new Set(placement())).toEqual(new Set(['eu-2', 'us']));
  expect(placement()).toEqual(placement());
});
