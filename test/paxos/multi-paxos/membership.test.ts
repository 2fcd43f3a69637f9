import { describe, expect, it } from 'vitest';
import { choose } from '../../../src/entries/quorum.ts';
import { canReach } from '../../../src/paxos/multi-paxos/membership.ts';
import { machineStatus, diagnosticsOf } from '../../../src/paxos/multi-paxos/node-status.ts';
import { resolveOptions } from '../../../src/paxos/multi-paxos/options.ts';
import { leaderOf, Member, outputsOfType } from './script.ts';

const votersOf = (ids: string) => ({ voters: [...ids].map((id) => ({ id, address: null })), learners: [] });

it.each([
  ['abd', true],
  ['abc', false],
  ['ade', false],
])('`canReach` for a change from voters abc to ade, with only %s alive, returns %s', (alive, expected) => {
  expect(canReach(resolveOptions({ id: 'a' }), votersOf('abc'), votersOf('ade'), [...alive])).toBe(expected);
});

it.each([
  [1, 3],
  [3, 1],
])('a cluster with phase 1 quorum %i and phase 2 quorum %i needs both quorums to be available', (first, second) => {
  const options = resolveOptions({
    id: 'a',
    quorums: (ids) => ({ phase1: choose(first, ...ids), phase2: choose(second, ...ids) }),
  });
  const cluster = diagnosticsOf(options, new Member().state, 0, () => undefined);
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

it('a new leader applies a requested change on top of the membership in its recovered entries', () => {
  const old = { round: 1, proposer: 'Z' };
  const votes = [
    { ballot: old, entry: { type: 'membership', index: 1, ballot: old, data: votersOf('abcd') } },
  ] as const;
  const leader = new Member().campaign().flush();
  const ballot = () => leader.state.ballot!;
  leader.receive('b', { type: 'promised', ballot: ballot(), from: 1, votes, next: null }).flush();
  leader.command({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
  leader.receive('b', { type: 'accepted', ballot: ballot(), acceptedIndex: 1, round: 0 });
  for (const id of 'bd') leader.receive(id, { type: 'promised', ballot: ballot(), from: 2, votes: [], next: null });
  leader.flush().at(leader.state.timers.heartbeat);
  for (const id of 'bd') leader.receive(id, { type: 'accepted', ballot: ballot(), acceptedIndex: 1, round: 1 });
  expect(leader.state.log.entries[1]?.data).toEqual(votersOf('abd'));
});
