import { describe, expect, it } from 'vitest';
import type { Ballot, LogEntry, MultiPaxosMessage, Vote } from '../../../src/entries/paxos/core.ts';
import { machineStatus } from '../../../src/paxos/multi-paxos/node-status.ts';
import { bootstrapRecords, Member } from './script.ts';

const first: Ballot = { round: 1, proposer: 'a' };
const accepted = (acceptedIndex: number, round = 0): MultiPaxosMessage => {
  return { type: 'accepted', ballot: first, acceptedIndex, round };
};
const limit = (peer: string, maxBytes: number) => ({ type: 'limit', peer, maxBytes }) as const;
const outputsOf = (member: Member, type: string): unknown[] =>
  member.outputs.map(({ output }) => output).filter((output) => output.type === type);
/** The indexes of the entries in each message to a member. */
const sent = (member: Member, to: string): number[][] =>
  member.messages.flatMap(({ to: other, message }) =>
    other === to && message.type === 'accept' ? [message.entries.map(({ index }) => index)] : [],
  );

/** A leader with entries of these sizes, which `b` and `c` lack. */
function leader(...sizes: readonly number[]): Member {
  const member = new Member().campaign().flush();
  member.receive('b', { type: 'promised', ballot: first, from: 1, votes: [], next: null }).flush();
  member.at(member.state.timers.heartbeat).receive('b', accepted(0, 1)).receive('c', accepted(0, 1));
  member.command({ type: 'propose', id: 1, payloads: sizes.map((size) => new Uint8Array(size)) });
  return member.flush();
}

describe("Multi-Paxos leader whose messages exceed a member's size limit", () => {
  it("splits entries into messages that fit the member's limit", () => {
    const member = leader(100, 100, 100, 100).command(limit('b', 400));
    expect(sent(member, 'b')).toEqual([[1, 2]]);
    expect(sent(member.receive('b', accepted(2)), 'b')).toEqual([[3, 4]]);
  });

  it('requests a snapshot for a member that cannot receive an entry, then sends `truncated`', () => {
    const member = leader(1000).command(limit('b', 500));
    expect(outputsOf(member, 'tooLarge')).toEqual([{ type: 'tooLarge', peer: 'b', index: 1 }]);
    expect(outputsOf(member, 'snapshotNeeded')).toEqual([]); // the entry is not chosen yet
    expect(outputsOf(member.receive('c', accepted(1)), 'snapshotNeeded')).toHaveLength(1);
    member.command({ type: 'compacted', index: 1, firstIndex: 1 }).at(member.state.timers.heartbeat);
    const truncated = { type: 'truncated', ballot: first, snapshotIndex: 1 };
    expect(member.messages).toContainEqual(expect.objectContaining({ to: 'b', message: truncated }));
  });

  it('requests another snapshot if the first fails', () => {
    const member = leader(1000).command(limit('b', 500)).receive('c', accepted(1));
    expect(outputsOf(member.command({ type: 'snapshotNotTaken' }), 'snapshotNeeded')).toHaveLength(1);
  });

  it('steps down when an entry is too large for a quorum of members', () => {
    const member = leader(1000).command(limit('b', 500));
    expect(member.state.role).toBe('leader');
    const before = member.state.timers.heartbeat;
    expect(member.command(limit('c', 500)).state.role).toBe('follower');
    expect(member.state.timers.election).toBeGreaterThan(before + 2000); // lets the others campaign first
  });

  it("sends the entry once the member's limit is raised", () => {
    const member = leader(1000).command(limit('b', 500)).command(limit('b', 5000));
    expect(sent(member, 'b')).toEqual([[1]]);
  });
});

describe('Multi-Paxos member answering a candidate with a lower message size limit', () => {
  const ballot: Ballot = { round: 1, proposer: 'b' };
  const entry = (index: number, size: number): LogEntry => {
    return { type: 'command', index, ballot, data: new Uint8Array(size) };
  };
  const prepare: MultiPaxosMessage = { type: 'prepare', ballot: { round: 2, proposer: 'c' }, from: 1 };

  /** A member that accepted these entries from a leader that has since gone silent. */
  function memberWith(...entries: readonly LogEntry[]): Member {
    const member = new Member(bootstrapRecords());
    member.receive('b', { type: 'accept', ballot, entries, chosenIndex: 0, round: 0 }).flush();
    return member.at(member.state.timers.election - 1).command(limit('c', 400));
  }

  it("sends its votes in chunks that fit the candidate's limit", () => {
    const { messages } = memberWith(entry(1, 100), entry(2, 100), entry(3, 100)).receive('c', prepare);
    const { votes, next } = messages[0]!.message as { readonly votes: readonly Vote[]; readonly next: number };
    expect([votes.map((vote) => vote.entry.index), next]).toEqual([[1, 2], 3]);
  });

  it('keeps its election timer running when a vote is too large for the candidate', () => {
    const member = memberWith(entry(1, 1000));
    const { election } = member.state.timers;
    expect(member.receive('c', prepare).messages).toEqual([]);
    expect(member.state.timers.election).toBe(election);
  });
});

it('a member persists the chosen index at the next heartbeat if no vote has recorded it', () => {
  const member = leader(1).receive('b', accepted(1));
  member.at(member.state.timers.heartbeat);
  expect(member.records.at(-1)).toMatchObject({ type: 'ballots', chosenIndex: 1 });
  expect(new Member(member.records).state.chosenIndex).toBe(1);
  const { length } = member.records;
  expect(member.at(member.state.timers.heartbeat).records).toHaveLength(length);
});

it('a leader writes nothing at a heartbeat if a vote has already recorded the chosen index', () => {
  const member = leader(1)
    .receive('b', accepted(1))
    .command({ type: 'propose', id: 2, payloads: [new Uint8Array(1)] });
  const { length } = member.records;
  expect(member.at(member.state.timers.heartbeat).records).toHaveLength(length);
});

it('a member replies `truncated` to a candidate that was removed', () => {
  const ballot: Ballot = { round: 1, proposer: 'b' };
  const voters = ['a', 'b'].map((id) => ({ id, address: null }));
  const change: LogEntry = { type: 'membership', index: 1, ballot, data: { voters, learners: [] } };
  const member = new Member()
    .receive('b', { type: 'accept', ballot, entries: [change], chosenIndex: 1, round: 1 })
    .flush();
  member.command({ type: 'compacted', index: 1, firstIndex: 1 }).at(member.state.timers.election - 1);
  const asking: Ballot = { round: 2, proposer: 'c' };
  member.receive('c', { type: 'prepare', ballot: asking, from: 1 });
  expect(member.messages.map(({ message }) => message)).toEqual([
    { type: 'truncated', ballot: asking, snapshotIndex: 1 },
  ]);
});

it('a leader requests a snapshot only once for an oversized entry, and reports `tooLargeIndex`', () => {
  const member = leader(1000).command(limit('b', 500)).receive('c', accepted(1));
  expect(outputsOf(member.at(member.state.timers.heartbeat), 'snapshotNeeded')).toEqual([]);
  expect(member.messages.map(({ message }) => message.type)).toEqual(['accept', 'accept']);
  expect(machineStatus('a', member.state, 0).peers).toMatchObject([
    { tooLargeIndex: 1, lag: 1 },
    { tooLargeIndex: null, lag: 0 },
  ]);
});

it('a leader ignores unresponsive members when deciding to step down over an oversized entry', () => {
  const member = leader(1000).command(limit('b', 500));
  const { quorum } = member.state.timers;
  member
    .at(quorum - 1)
    .receive('c', accepted(0, 2))
    .at(quorum + 200);
  expect(member.command(limit('c', 500)).state.role).toBe('leader');
});
