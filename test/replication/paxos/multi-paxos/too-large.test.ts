import { describe, expect, it } from 'vitest';
import type { Ballot, LogEntry, MultiPaxosMessage, Vote } from '../../../../src/entries/paxos/core.js';
import { machineStatus } from '../../../../src/replication/paxos/multi-paxos/node-status.js';
import { founding, Member } from './script.js';

const first: Ballot = { round: 1, proposer: 'a' };
const accepted = (acceptedIndex: number, round = 0): MultiPaxosMessage => {
  return { type: 'accepted', ballot: first, acceptedIndex, round };
};
const limit = (peer: string, maxBytes: number) => ({ type: 'limit', peer, maxBytes }) as const;
const outputsOf = (member: Member, type: string): unknown[] =>
  member.outputs.map(({ output }) => output).filter((output) => output.type === type);
/** The places of the entries in each message to a member. */
const sent = (member: Member, to: string): number[][] =>
  member.messages.flatMap(({ to: other, message }) =>
    other === to && message.type === 'accept' ? [message.entries.map(({ index }) => index)] : [],
  );

/** A leader with entries of these sizes, which `b` and `c` lack. */
function leader(...sizes: readonly number[]): Member {
  const member = new Member().campaign().stores();
  member.hears('b', { type: 'promised', ballot: first, from: 1, votes: [], next: null }).stores();
  member.at(member.state.timers.heartbeat).hears('b', accepted(0, 1)).hears('c', accepted(0, 1));
  member.does({ type: 'propose', id: 1, payloads: sizes.map((size) => new Uint8Array(size)) });
  return member.stores();
}

describe('a leader of Multi-Paxos whose messages are larger than a member takes', () => {
  it('sends that member as much at a time as it takes', () => {
    expect(sent(leader(100, 100, 100, 100).does(limit('b', 400)), 'b')).toEqual([
      [1, 2],
      [3, 4],
    ]);
  });

  it('has a snapshot taken for one that lacks what fits into no message, and tells it of that', () => {
    const member = leader(1000).does(limit('b', 500));
    expect(outputsOf(member, 'tooLarge')).toEqual([{ type: 'tooLarge', peer: 'b', index: 1 }]);
    expect(outputsOf(member, 'snapshotNeeded')).toEqual([]); // it is not chosen yet
    expect(outputsOf(member.hears('c', accepted(1)), 'snapshotNeeded')).toHaveLength(1);
    member.does({ type: 'compacted', index: 1, firstIndex: 1 }).at(member.state.timers.heartbeat);
    const truncated = { type: 'truncated', ballot: first, snapshotIndex: 1 };
    expect(member.messages).toContainEqual(expect.objectContaining({ to: 'b', message: truncated }));
  });

  it('has another snapshot taken when the first one failed', () => {
    const member = leader(1000).does(limit('b', 500)).hears('c', accepted(1));
    expect(outputsOf(member.does({ type: 'snapshotNotTaken' }), 'snapshotNeeded')).toHaveLength(1);
  });

  it('gives way when it fits into no message to so many that one of them can lead', () => {
    const member = leader(1000).does(limit('b', 500));
    expect(member.state.role).toBe('leader');
    const before = member.state.timers.heartbeat;
    expect(member.does(limit('c', 500)).state.role).toBe('follower');
    expect(member.state.timers.election).toBeGreaterThan(before + 2000); // after the others
  });

  it('sends it all when the member is back, and may take more', () => {
    const member = leader(1000).does(limit('b', 500)).does(limit('b', 5000));
    expect(sent(member, 'b')).toEqual([[1]]);
  });
});

describe('a member of Multi-Paxos that a candidate asks who takes smaller messages', () => {
  const ballot: Ballot = { round: 1, proposer: 'b' };
  const entry = (index: number, size: number): LogEntry => {
    return { type: 'command', index, ballot, data: new Uint8Array(size) };
  };
  const prepare: MultiPaxosMessage = { type: 'prepare', ballot: { round: 2, proposer: 'c' }, from: 1 };

  /** It has accepted these entries of a leader that is gone. */
  function asked(...entries: readonly LogEntry[]): Member {
    const member = new Member(founding());
    member.hears('b', { type: 'accept', ballot, entries, chosenIndex: 0, round: 0 }).stores();
    return member.at(member.state.timers.election - 1).does(limit('c', 400));
  }

  it('tells its votes in pieces that the candidate takes', () => {
    const { messages } = asked(entry(1, 100), entry(2, 100), entry(3, 100)).hears('c', prepare);
    const { votes, next } = messages[0]!.message as { readonly votes: readonly Vote[]; readonly next: number };
    expect([votes.map((vote) => vote.entry.index), next]).toEqual([[1, 2], 3]);
  });

  it('wants to lead itself when the candidate cannot take its vote', () => {
    const member = asked(entry(1, 1000));
    const { election } = member.state.timers;
    expect(member.hears('c', prepare).messages).toEqual([]);
    expect(member.state.timers.election).toBe(election);
  });
});

it('a member of Multi-Paxos makes durable at a heartbeat what is chosen, when no vote follows', () => {
  const member = leader(1).hears('b', accepted(1));
  member.at(member.state.timers.heartbeat);
  expect(member.records.at(-1)).toMatchObject({ type: 'ballots', chosenIndex: 1 });
  expect(new Member(member.records).state.chosenIndex).toBe(1);
  const { length } = member.records;
  expect(member.at(member.state.timers.heartbeat).records).toHaveLength(length);
});

it('a leader of Multi-Paxos writes nothing at a heartbeat when a vote has said already what is chosen', () => {
  const member = leader(1)
    .hears('b', accepted(1))
    .does({ type: 'propose', id: 2, payloads: [new Uint8Array(1)] });
  const { length } = member.records;
  expect(member.at(member.state.timers.heartbeat).records).toHaveLength(length);
});

it('a member of Multi-Paxos tells a candidate that was removed of its checkpoint', () => {
  const ballot: Ballot = { round: 1, proposer: 'b' };
  const voters = ['a', 'b'].map((id) => ({ id, address: null }));
  const change: LogEntry = { type: 'membership', index: 1, ballot, data: { voters, learners: [] } };
  const member = new Member()
    .hears('b', { type: 'accept', ballot, entries: [change], chosenIndex: 1, round: 1 })
    .stores();
  member.does({ type: 'compacted', index: 1, firstIndex: 1 }).at(member.state.timers.election - 1);
  const asking: Ballot = { round: 2, proposer: 'c' };
  member.hears('c', { type: 'prepare', ballot: asking, from: 1 });
  expect(member.messages.map(({ message }) => message)).toEqual([
    { type: 'truncated', ballot: asking, snapshotIndex: 1 },
  ]);
});

it('a leader asks once for the snapshot that a member waits for, and shows the entry in its status', () => {
  const member = leader(1000).does(limit('b', 500)).hears('c', accepted(1));
  expect(outputsOf(member.at(member.state.timers.heartbeat), 'snapshotNeeded')).toEqual([]);
  expect(member.messages.map(({ message }) => message.type)).toEqual(['accept', 'accept']);
  expect(machineStatus('a', member.state, 0).peers).toMatchObject([
    { tooLargeIndex: 1, lag: 1 },
    { tooLargeIndex: null, lag: 0 },
  ]);
});

it('a leader does not give way to members of which one is silent', () => {
  const member = leader(1000).does(limit('b', 500));
  const { quorum } = member.state.timers;
  member
    .at(quorum - 1)
    .hears('c', accepted(0, 2))
    .at(quorum + 200);
  expect(member.does(limit('c', 500)).state.role).toBe('leader');
});
