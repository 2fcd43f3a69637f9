import { expect, it } from 'vitest';
import {
  AgentWeights,
  PeakEwma,
  PowerOfTwoChoices,
  replaceNodes,
  ReportedWeights,
  type Balancer,
} from 'quorate/balancer';
import { Backups, HealthGate, SlowStart, TwoLevels } from 'quorate/balancer/layers';
import { seededRandom } from 'quorate/core';

const make = (): Balancer => new PowerOfTwoChoices([], { random: seededRandom(1) });
const grouped = (): Balancer => new Backups({ make, isBackup: () => false });

/** The share of server a, if each request ends before the next. */
function idleShare(balancer: Balancer): number {
  let count = 0;
  for (let i = 0; i < 1000; i++) {
    const { node, done } = balancer.pick();
    if (node === 'a') count++;
    done();
  }
  return count / 1000;
}

it.each([
  ['directly', make],
  ['in a group', grouped],
])('SlowStart ramps up an idle server of PowerOfTwoChoices %s', (_, inner) => {
  let now = 0;
  const balancer = new SlowStart(inner(), { windowMs: 10_000, now: () => now });
  replaceNodes(balancer, [...'bc']);
  balancer.pick().done();
  balancer.add('a');
  now = 5000;
  expect(idleShare(balancer)).toBeCloseTo(0.2, 1);
});

it.each([
  ['AgentWeights', AgentWeights],
  ['ReportedWeights', ReportedWeights],
])('%s makes a PowerOfTwoChoices nested in layers respect weights even when all servers are idle', (_, Weights) => {
  const balancer = new HealthGate(grouped());
  replaceNodes(balancer, { a: 1, b: 2, c: 2 });
  void new Weights(balancer);
  expect(idleShare(balancer)).toBeCloseTo(0.2, 1);
});

it('with AgentWeights, PeakEwma gives an idle server with a low weight a reduced share', () => {
  let now = 0;
  const balancer = new PeakEwma({ a: 1, b: 4 }, { random: seededRandom(1), now: () => now++, decayMs: 1e6 });
  void new AgentWeights(balancer);
  const share = idleShare(balancer);
  expect(share).toBeGreaterThan(0.08);
  expect(share).toBeLessThan(0.3);
});

it('PowerOfTwoChoices follows a derived weight that changes between picks', () => {
  const balancer = new SlowStart(make(), { now: () => 0 });
  replaceNodes(balancer, { a: 1, b: 4 });
  balancer.pick().done();
  balancer.add('a', 16);
  expect(idleShare(balancer)).toBeCloseTo(0.8, 1);
});

it('TwoLevels gives a small idle group its share when PowerOfTwoChoices picks the group', () => {
  const balancer = new TwoLevels({ make, groups: make(), groupOf: (node) => node[0]! });
  replaceNodes(balancer, ['a', 'b1', 'b2', 'c1', 'c2']);
  expect(idleShare(balancer)).toBeCloseTo(0.2, 1);
});
