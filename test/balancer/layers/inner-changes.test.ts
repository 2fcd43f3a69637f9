import { describe, expect, it } from 'vitest';
import { AgentWeights, followEndpoints, replaceNodes, RoundRobin } from 'quorate/balancer';
import { HealthGate, PriorityLevels, SlowStart } from 'quorate/balancer/layers';

describe('a weight that is set on the balancer inside a layer', () => {
  it('stays until the source changes that weight, or the user does', async () => {
    const inner = new RoundRobin();
    const weights: unknown[] = [];
    async function* source() {
      yield ['a', 'b'];
      for (const weight of [0, 1, 0]) {
        inner.add('a', weight);
        yield ['a', 'b'];
        weights.push(inner.stateOf('a')!.weight);
      }
      yield [{ node: 'a', weight: 2 }, { node: 'b' }];
    }
    await followEndpoints(new HealthGate(new HealthGate(inner)), source());
    expect([...weights, inner.stateOf('a')!.weight]).toEqual([0, 1, 0, 2]);
  });

  it('stays 0 while the server is in slow start', () => {
    let time = 0;
    const inner = new RoundRobin();
    const balancer = new SlowStart(inner, { now: () => time });
    balancer.add('a');
    balancer.pick();
    time += 1e6;
    balancer.add('b');
    inner.add('b', 0);
    time += 1e6;
    balancer.pick();
    expect(inner.stateOf('b')!.weight).toBe(0);
  });

  it('does not become the full weight if it was derived from a weight in slow start', () => {
    let time = 0;
    const inner = new RoundRobin();
    const balancer = new SlowStart(inner, { now: () => time });
    balancer.add('a', 100);
    balancer.pick();
    time += 1e6;
    balancer.add('b', 100);
    inner.add('b', inner.stateOf('b')!.weight / 2);
    expect(balancer.stateOf('b')!.weight).toBe(100);
    time += 1e6;
    balancer.pick();
    expect(inner.stateOf('b')!.weight).toBe(100);
  });
});

describe.each([
  ['a strategy', () => new RoundRobin()],
  ['a layer', () => new HealthGate(new RoundRobin())],
  ['groups', () => new PriorityLevels({ make: () => new RoundRobin(), priorityOf: () => 0, panicThreshold: 0 })],
])('AgentWeights on %s inside a HealthGate', (_, make) => {
  function setUp() {
    const inner = make();
    const [gate, agents] = [new HealthGate(inner), new AgentWeights(inner)];
    for (const target of [gate, agents]) replaceNodes(target, ['a', 'b']);
    return { gate, agents };
  }

  it.each(['maint', 'down'])('keeps `%s` when the health of the server flaps', (report) => {
    const { gate, agents } = setUp();
    agents.report('a', report);
    for (const isHealthy of [false, true]) gate.setHealthy('a', isHealthy);
    expect(gate.pickNode('a')).toBeUndefined();
    agents.report('a', 'ready up');
    expect(gate.pickNode('a')).toBeDefined();
  });

  it('does not put an unhealthy server back with `ready`', () => {
    const { gate, agents } = setUp();
    gate.setHealthy('a', false);
    for (const report of ['maint', 'ready']) agents.report('a', report);
    expect(gate.pickNode('a')).toBeUndefined();
  });
});

describe('AgentWeights, when the list is given to the balancer,', () => {
  it('applies reports to the listed weights, and later lists keep them', async () => {
    const balancer = new RoundRobin();
    const agents = new AgentWeights(balancer);
    async function* source() {
      yield [{ node: 'a', weight: 100 }];
      for (const report of ['25%', '25%']) agents.report('a', report);
      yield [{ node: 'a', weight: 100 }, { node: 'b' }];
    }
    await followEndpoints(balancer, source());
    expect(balancer.stateOf('a')!.weight).toBe(25);
  });

  it('forgets the servers that have left the balancer', () => {
    const balancer = new RoundRobin();
    const agents = new AgentWeights(balancer);
    for (let i = 0; i < 100; i++) {
      replaceNodes(balancer, [`s${i}`]);
      agents.report(`s${i}`, '50%');
    }
    expect(agents.nodes.length).toBeLessThan(5);
  });
});
