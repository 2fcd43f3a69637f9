import { expect, it } from 'vitest';
import { ByPriority } from '../../../src/balancer/layers/by-priority.ts';
import { SmoothWeightedRoundRobin } from '../../../src/balancer/smooth-weighted-round-robin.ts';

it('`ByPriority` picks the available server with the lowest priority number as servers change', () => {
  const balancer = new ByPriority<void>(() => new SmoothWeightedRoundRobin());
  balancer.priorities = new Map([2, 5, 10, 30].map((priority) => [String(priority), priority]));
  const picks = () => [balancer.pick().node, balancer.pick().node];
  for (const node of ['10', '2', '30']) balancer.add(node);
  expect(picks()).toEqual(['2', '2']);
  balancer.setAvailable('2', false);
  expect(picks()).toEqual(['10', '10']);
  balancer.add('5');
  expect(picks()).toEqual(['5', '5']);
});
