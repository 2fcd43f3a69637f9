import { expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { pickExcept, SlowStart } from 'quorate/balancer/layers';

it('a weight set on the balancer inside `SlowStart` outlasts an outage and its ramp', () => {
  let now = 0;
  const inner = new RoundRobin();
  const layer = new SlowStart(inner, { now: () => now });
  const finishRamp = () => ((now += 100_000), layer.pick().done());
  for (const node of ['a', 'b']) layer.add(node);
  finishRamp();
  inner.add('b', 0.05);
  for (const available of [false, true]) layer.setAvailable('b', available);
  finishRamp();
  expect(inner.stateOf('b')!.weight).toBe(0.05);
});

it('`RoundRobin` divides requests by weight among the rest while a heavy server is excluded', () => {
  const balancer = new RoundRobin({ a: 1000, b: 1, c: 2 });
  for (let pick = 0; pick < 400; pick++) balancer.pick();
  const picks = Array.from({ length: 90 }, () => pickExcept(balancer, ['a']).node);
  expect(Math.abs(picks.filter((node) => node === 'b').length - 30)).toBeLessThanOrEqual(1);
});
