import { expect, it } from 'vitest';
import { choose } from '../../../../src/entries/quorum.js';
import { canReach } from '../../../../src/replication/paxos/multi-paxos/membership.js';
import { machineStatus, standing } from '../../../../src/replication/paxos/multi-paxos/node-status.js';
import { resolveOptions } from '../../../../src/replication/paxos/multi-paxos/options.js';
import { leaderOf, Member } from './script.js';

const votersOf = (ids: string) => ({ voters: [...ids].map((id) => ({ id, address: null })), learners: [] });

it.each([
  ['abd', true],
  ['abc', false],
  ['ade', false],
])('with %s alive, a change from abc to ade can be made: %s', (alive, expected) => {
  expect(canReach(resolveOptions({ id: 'a' }), votersOf('abc'), votersOf('ade'), [...alive])).toBe(expected);
});

it.each([
  [1, 3],
  [3, 1],
])('a cluster with quorums of %i and %i counts as working only with both', (first, second) => {
  const options = resolveOptions({
    id: 'a',
    quorums: (ids) => ({ phase1: choose(first, ...ids), phase2: choose(second, ...ids) }),
  });
  const cluster = standing(options, new Member().state, 0, () => 0);
  expect([cluster.isQuorum([...'ab']), cluster.isQuorum([...'abc'])]).toEqual([false, true]);
});

it('the status shows a change that is under way', () => {
  const { state } = leaderOf().does({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
  expect(machineStatus('a', state, 0).changing).toBe(true);
});
