import { describe, expect, it } from 'vitest';
import { choose } from '../../../../src/entries/quorum.js';
import { canReach } from '../../../../src/replication/paxos/multi-paxos/membership.js';
import { machineStatus, diagnosticsOf } from '../../../../src/replication/paxos/multi-paxos/node-status.js';
import { resolveOptions } from '../../../../src/replication/paxos/multi-paxos/options.js';
import { leaderOf, Member, outputsOfType } from './script.js';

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
])('a cluster with phase quorums of %i and %i is available only when both are met', (first, second) => {
  const options = resolveOptions({
    id: 'a',
    quorums: (ids) => ({ phase1: choose(first, ...ids), phase2: choose(second, ...ids) }),
  });
  const cluster = diagnosticsOf(options, new Member().state, 0, () => 0);
  expect([cluster.isQuorum([...'ab']), cluster.isQuorum([...'abc'])]).toEqual([false, true]);
});

it('the status shows a membership change in progress', () => {
  const { state } = leaderOf().command({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
  expect(machineStatus('a', state, 0).changing).toBe(true);
});

describe('Multi-Paxos member', () => {
  it('refuses a membership change when it is not the leader', () => {
    const member = new Member().command({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
    expect(outputsOfType(member, 'refused')).toMatchObject([{ id: 1, reason: 'notLeader' }]);
  });

  it('keeps a membership change running when `cancelChange` names a different id', () => {
    const change = { type: 'add', member: { id: 'd', address: null }, as: 'voter' } as const;
    const leader = leaderOf()
      .command({ type: 'changeMembers', id: 2, change })
      .command({ type: 'cancelChange', id: 1 });
    expect([outputsOfType(leader, 'lost'), leader.state.change?.id]).toEqual([[], 2]);
  });
});
