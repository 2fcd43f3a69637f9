import { expect, it } from 'vitest';
import { create } from '../../../src/entries/membership.ts';
import { eventAt, memberOf, NO_GOSSIP, runOf, MembershipHarness } from './machine-harness.ts';

it('a membership machine restored from saved state behaves like the original machine', () => {
  const solo = new MembershipHarness().meet(...['a', 'b', 'c', 'd'].map((name) => memberOf(name)));
  for (let time = 1; time <= 1100; time++) solo.receive('a', { type: 'gossip', updates: [], events: [eventAt(time)] });
  solo.gossip('a', memberOf('b', { state: 'suspect' }), 'a').gossip('a', memberOf('c', { state: 'left' }));
  solo.receive('a', { type: 'pingRequest', sequence: 7, target: 'd', run: runOf(100), ...NO_GOSSIP }).clear();
  const state = structuredClone(solo.machine.state());
  const copy = Object.assign(new MembershipHarness().clear(), {
    machine: create(solo.options, structuredClone(state)),
  });
  expect(copy.machine.state()).toEqual(state);
  for (const one of [solo, copy])
    one.receive('a', { type: 'gossip', updates: [], events: [1, 1100].map(eventAt) }).advance(30_000);
  expect([copy.sent, copy.outputs, copy.outputsOf('event')]).toEqual([solo.sent, solo.outputs, []]);
});
