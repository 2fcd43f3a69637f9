import { describe, expect, it, onTestFinished } from 'vitest';
import { replaceNodes, RoundRobin } from 'quorate/balancer';
import { HealthGate, OutlierEjection } from 'quorate/balancer/layers';
import { allOf, HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';

describe.each(['inside', 'outside'])('with OutlierEjection %s HealthGate, passed health checks', (position) => {
  it.each([
    ['end a first ejection after two checks, and a second after four', {}, true, [2, 4]],
    ['do not shorten an explicit `baseEjectionMs`', { baseEjectionMs: 30_000 }, true, []],
    ['end no ejection if `endsEjections` is false', {}, false, []],
  ])('%s', async (_, options, endsEjections, expected) => {
    const clock = new VirtualClock();
    const returns: number[] = [];
    let passed = 0;
    const checks = new HealthChecks({ isHealthy: () => ++passed > 0, intervalMs: 100, clock });
    onTestFinished(() => checks.close());
    checks.add('a');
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

it('failed health checks do not end an ejection, even while the server still counts as healthy', async () => {
  const clock = new VirtualClock();
  const isHealthy = () => clock.now() <= 2000;
  await using checks = new HealthChecks({ isHealthy, intervalMs: 100, unhealthyThreshold: 100, clock });
  checks.add('a');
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
