import { describe, expect, it } from 'vitest';
import type { Ballot, LogEntry, MultiPaxosMessage, MultiPaxosRecord, Vote } from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, Member } from './script.ts';

const first: Ballot = { round: 1, proposer: 'a' };
const members = (...ids: string[]) => ids.map((id) => ({ id, address: null }));
const promised = (ballot: Ballot, from: number, ...votes: readonly Vote[]): MultiPaxosMessage => {
  return { type: 'promised', ballot, from, votes, next: null };
};

/** Step-by-step regression tests for bugs found by simulation. */
describe('Multi-Paxos', () => {
  it('proposes no second membership change in the ballot in which the first was chosen', () => {
    const old: Ballot = { round: 1, proposer: 'Z' };
    const change: LogEntry = {
      type: 'membership',
      index: 1,
      ballot: old,
      data: { voters: members('a', 'b'), learners: [] },
    };
    const member = new Member()
      .campaign()
      .flush()
      .receive('b', promised(first, 1, { ballot: old, entry: change }));
    member.flush().at(member.state.timers.heartbeat);
    member.command({ type: 'changeMembers', id: 1, change: { type: 'add', member: members('d')[0]!, as: 'learner' } });
    member.receive('b', { type: 'accepted', ballot: first, acceptedIndex: 1, round: 1 });
    expect(member.state).toMatchObject({ chosenIndex: 1, ballot: { round: 2 } });
    // A voter for slot 2 may already have accepted another leader's entry in that slot.
    expect(member.records.filter((record) => record.type === 'vote' && record.entry.index === 2)).toEqual([]);
  });

  it('restores a chosen membership after a restart, even with no later vote', () => {
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const data = { voters: members('a', 'b'), learners: [] };
    const entries: LogEntry[] = [{ type: 'membership', index: 1, ballot, data }];
    const before = new Member().receive('b', { type: 'accept', ballot, entries, chosenIndex: 0, round: 0 });
    before.receive('b', { type: 'accept', ballot, entries: [], chosenIndex: 1, round: 1 });
    expect(new Member(before.records).state.memberships.at(-1)).toEqual({ index: 1, data });
  });

  it('applies no entries while fetching a checkpoint that will replace the state', () => {
    const vote = (number: number): MultiPaxosRecord => ({
      type: 'vote',
      number,
      ballot: { round: 1, proposer: 'b' },
      entry: { type: 'command', index: number, ballot: { round: 1, proposer: 'b' }, data: new Uint8Array(1) },
      chosenIndex: number - 1,
    });
    const member = new Member([...bootstrapRecords(), vote(1), vote(2), vote(3)], {
      logMemoryBytes: 0,
      maxApplyBytes: 1,
    });
    expect(member.outputs).toMatchObject([{ output: { type: 'readLog', reader: 'a', from: 1 } }]);
    const ballot: Ballot = { round: 2, proposer: 'b' };
    member.receive('b', { type: 'accept', ballot, entries: [], chosenIndex: 2, round: 1 });
    member.receive('b', { type: 'truncated', ballot, snapshotIndex: 9 });
    expect(member.outputs).toMatchObject([{ output: { type: 'fetchCheckpoint', from: 'b', index: 9 } }]);
    const { entry } = vote(1) as MultiPaxosRecord & { type: 'vote' };
    expect(member.command({ type: 'logRead', reader: 'a', entries: [entry] }).outputs).toEqual([]);
  });

  it('preserves a promise made in the same input batch that starts a checkpoint fetch', () => {
    const accept = (round: number): MultiPaxosMessage => {
      return { type: 'accept', ballot: { round, proposer: 'b' }, entries: [], chosenIndex: 0, round: 1 };
    };
    const member = new Member().receive('b', accept(2));
    member.receive('b', { type: 'truncated', ballot: { round: 2, proposer: 'b' }, snapshotIndex: 9 }, accept(3));
    const ballots = { type: 'ballots', promised: { round: 3, proposer: 'b' } };
    expect(member.records.at(-1)).toMatchObject(ballots);
    const carry = expect.arrayContaining([expect.objectContaining(ballots)]);
    expect(member.outputs.at(-1)).toMatchObject({ output: { type: 'fetchCheckpoint', carry } });
  });

  it('lets a non-voter become a temporary leader if no voter campaigns', () => {
    const membership = { voters: members('b', 'c'), learners: [] };
    const records: MultiPaxosRecord[] = [
      { type: 'founding', membership, identity: 'mine', admitted: true },
      { type: 'introduced' },
    ];
    const member = new Member(records, { electionTimeoutMs: 100 }).at(999); // it waits ten times as long as a voter
    expect(member.state.role).toBe('follower');
    member.campaign().flush().receive('b', promised(first, 1));
    expect(member.state.role).toBe('candidate'); // its own promise does not count
    member.receive('c', promised(first, 1)).flush().at(member.state.timers.heartbeat);
    expect(member.state.role).toBe('leader');
    for (const from of ['b', 'c'])
      member.receive(from, { type: 'accepted', ballot: first, acceptedIndex: 0, round: 1 });
    expect(member.state.role).toBe('follower'); // the voters now know the membership
  });
});
