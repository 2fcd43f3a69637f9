import { describe, expect, it, onTestFinished } from 'vitest';
import { replaceNodes, RoundRobin } from 'quorate/balancer';
import { HealthGate, OutlierEjection } from 'quorate/balancer/layers';
import { allOf, HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';

describe.each(['inside', 'outside'])('with OutlierEjection %s HealthGate, passed health checks', (position) => {
  it.each([
    ['end a first ejection after two checks, and a second after four', {}, true, [2, 4]],
    ['end ejections even if `baseEjectionMs` is set', { baseEjectionMs: 30_000 }, true, [2, 4]],
    ['end no ejection if `endsEjections` is false', {}, false, []],
  ])('%s', async (_, options, endsEjections, expected) => {
    const clock = new VirtualClock();
    const returns: number[] = [];
    let passed = 0;
    const checks = new HealthChecks({ isHealthy: (node) => node !== 'a' || ++passed > 0, intervalMs: 100, clock });
    onTestFinished(() => checks.close());
    const gate = { source: allOf(checks), endsEjections };
    const ejection = {
      ...options,
      consecutiveFailures: 1,
      now: () => clock.now(),
      onReturn: () => void returns.push(passed),
    };
    const balancer =
      position === 'inside'
        ? new HealthGate(new OutlierEjection(new RoundRobin(), ejection), gate)
        : new OutlierEjection(new HealthGate(new RoundRobin(), gate), ejection);
    replaceNodes(balancer, [...'ab']);
    await clock.run(2000);
    for (let i = 0; i < 2; i++) {
      passed = 0;
      balancer.pickNode('a')?.done({ failed: true });
      await clock.run(1000);
    }
    expect(returns).toEqual(expected);
  });
});

it('passed health checks end the ejection of a server that is checked under another name', async () => {
  const clock = new VirtualClock();
  await using checks = new HealthChecks({ isHealthy: () => true, intervalMs: 100, clock });
  const returned: string[] = [];
  const ejection = new OutlierEjection(new RoundRobin(), {
    consecutiveFailures: 1,
    now: () => clock.now(),
    onReturn: (node) => void returned.push(node),
  });
  const balancer = new HealthGate(ejection, { source: checks });
  balancer.aliasesOf = (node) => [`${node}:80`];
  replaceNodes(balancer, [...'ab']);
  balancer.pick().done();
  await clock.run(2000);
  balancer.pickNode('a')!.done({ failed: true });
  await clock.run(1000);
  expect(returned).toEqual(['a']);
});

it('failed health checks do not end an ejection, even while the server still counts as healthy', async () => {
  const clock = new VirtualClock();
  const isHealthy = () => clock.now() <= 2000;
  await using checks = new HealthChecks({ isHealthy, intervalMs: 100, unhealthyThreshold: 100, clock });
  const ejection = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1, now: () => clock.now() });
  const balancer = new HealthGate(ejection, { source: checks });
  replaceNodes(balancer, [...'ab']);
  await clock.run(2000);
  balancer.pickNode('a')!.done({ failed: true });
  await clock.run(1000);
  expect(ejection.isEjected('a')).toBe(true);
});

it('HealthGate ignores a report on a server that it does not have', () => {
  const gate = new HealthGate(new RoundRobin());
  gate.add('a');
  gate.setHealthy('b', false);
  gate.add('b');
  expect(gate.isHealthy('b')).toBe(true);
});

it('HealthGate ends an ejection when its source reports a restart', () => {
  let recover!: (node: string) => void;
  const onRecovery = (listener: typeof recover) => ((recover = listener), () => {});
  const source = { isHealthy: () => true, subscribe: () => () => {}, onRecovery };
  const ejection = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1, now: () => 0 });
  const gate = new HealthGate(ejection, { source });
  replaceNodes(gate, [...'ab']);
  gate.pickNode('a')!.done({ failed: true });
  expect(ejection.isEjected('a')).toBe(true);
  recover('a');
  expect(ejection.isEjected('a')).toBe(false);
});

describe('HealthGate with HealthChecks', () => {
  function setUp(options = {}) {
    const clock = new VirtualClock();
    const checks = new HealthChecks({ isHealthy: (node) => node !== 'down', clock, onError() {}, ...options });
    onTestFinished(() => checks.close());
    return { clock, checks, gate: new HealthGate(new RoundRobin(), { source: allOf(checks) }) };
  }

  it('checks a server that was added only to the gate', async () => {
    const { clock, gate } = setUp();
    replaceNodes(gate, ['up', 'down']);
    await clock.run(30_000);
    expect([gate.pick().node, gate.pick().node]).toEqual(['up', 'up']);
  });

  it('checks a server until the last gate has removed it', () => {
    const { checks, gate } = setUp();
    const other = new HealthGate(new RoundRobin(), { source: checks });
    for (const each of [checks, gate, gate, other]) each.add('a');
    gate.remove('a');
    expect(checks.nodes).toEqual(['a']);
    other.remove('a');
    expect(checks.nodes).toEqual([]);
  });

  it('does not add a server that the checks refuse', () => {
    const { gate } = setUp({ maxNodes: 1 });
    gate.add('a');
    expect(() => gate.add('b')).toThrow(expect.objectContaining({ code: 'overloaded' }));
    expect([gate.nodes, gate.pick().node, gate.pick().node]).toEqual([['a'], 'a', 'a']);
  });

  it('checks a renamed server under the name that the checks know, or else under its listed name', () => {
    const { checks, gate } = setUp();
    gate.aliasesOf = (node) => [`${node}:80`, `listed-${node}`];
    replaceNodes(gate, ['a', 'b']);
    checks.add('a:80');
    gate.pick();
    expect(checks.nodes).toEqual(['a:80', 'listed-b']);
  });
});
