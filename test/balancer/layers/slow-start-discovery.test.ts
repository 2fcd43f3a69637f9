import { expect, it } from 'vitest';
import { HealthGate } from '../../../src/balancer/layers/health-gate.ts';
import { PriorityLevels } from '../../../src/balancer/layers/priority-levels.ts';
import { SlowStart } from '../../../src/balancer/layers/slow-start.ts';
import { LeastConnections } from '../../../src/balancer/least-connections.ts';

it('looks up the group of a server when it is added, but not when slow start changes its weight', () => {
  let now = 0;
  const priorities = new Map(Object.entries({ a: 0, b: 0 }));
  const groups = new PriorityLevels({
    make: () => new LeastConnections(),
    priorityOf: (node) => priorities.get(node)!,
  });
  const balancer = new HealthGate(new SlowStart(groups, { now: () => now }));
  for (const node of priorities.keys()) balancer.add(node);
  balancer.pick().done();
  balancer.setHealthy('a', false);

  // Discovery drops the server, and `HealthChecks.remove` reports it as healthy while the balancer still has it.
  priorities.delete('a');
  balancer.setHealthy('a', true);
  now = 30_000;
  balancer.pick().done();
  expect(groups.stateOf('a')?.weight).toBe(0.5);

  priorities.set('a', 1);
  balancer.add('a');
  expect(groups.levels.map(({ priority }) => priority)).toEqual([0, 1]);
});
