import { describe, expect, it, onTestFinished } from 'vitest';
import { NoNodeError, replaceNodes, RoundRobin } from 'quorate/balancer';
import { HealthGate, PriorityLevels } from 'quorate/balancer/layers';
import { HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';

function setUp() {
  const checks = new HealthChecks({ isHealthy: () => true, clock: new VirtualClock() });
  onTestFinished(() => checks.close());
  const inner = new RoundRobin();
  return { checks, inner, gate: new HealthGate(inner, { source: checks }) };
}

describe('HealthGate', () => {
  it('ends the checks of a server that is removed for the second time', () => {
    const { checks, gate } = setUp();
    for (const list of [['a'], [], ['a'], []]) replaceNodes(gate, list);
    expect(checks.nodes).toEqual([]);
  });

  it('starts no checks after it is closed', () => {
    const { checks, gate } = setUp();
    gate.close();
    gate.add('a');
    expect(checks.nodes).toEqual([]);
  });

  it('accepts a server after its checks are closed', async () => {
    const { checks, gate } = setUp();
    await checks.close();
    gate.add('a');
    expect(gate.nodes).toEqual(['a']);
  });

  it('keeps an unhealthy server blocked when it is drained and restored in the inner balancer', () => {
    const { inner, gate } = setUp();
    replaceNodes(gate, ['down', 'up']);
    gate.setHealthy('down', false);
    inner.setAvailable('down', false);
    inner.setAvailable('down', true);
    expect([gate.pick().node, gate.pick().node]).toEqual(['up', 'up']);
  });

  it("does not use a server that a subclass's `allows` blocks, even in panic mode", () => {
    class BlockingGate extends HealthGate {
      protected override allows(): boolean {
        return false;
      }
    }
    const gate = new BlockingGate(new PriorityLevels({ make: () => new RoundRobin(), priorityOf: () => 0 }));
    gate.add('a');
    expect(() => gate.pick()).toThrow(NoNodeError);
  });
});

describe('HealthGate with renamed servers', () => {
  function setUpRenaming() {
    const { checks, gate } = setUp();
    gate.aliasesOf = (node) => [`${node}:80`];
    replaceNodes(gate, ['a', 'b']);
    return { checks, gate };
  }

  it('ends the checks of a server that is removed after several picks', () => {
    const { checks, gate } = setUpRenaming();
    gate.pick();
    gate.pick();
    gate.remove('a');
    expect(checks.nodes).toEqual(['b:80']);
  });

  it('never checks a server that is removed before the next pick', () => {
    const { checks, gate } = setUpRenaming();
    gate.remove('a');
    gate.pick();
    expect(checks.nodes).toEqual(['b:80']);
  });

  it("keeps another gate's checks of a server that returns and leaves between two picks", () => {
    const { checks, gate } = setUpRenaming();
    new HealthGate(new RoundRobin(), { source: checks }).add('a:80');
    gate.pick();
    for (const list of [['b'], ['a', 'b'], ['b']]) replaceNodes(gate, list);
    expect(checks.nodes).toContain('a:80');
  });
});
