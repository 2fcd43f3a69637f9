import { describe, expect, it } from 'vitest';
import type { Ballot, LogEntry, MultiPaxosMessage, MultiPaxosRecord, Vote } from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, leaderOf, Member } from './script.ts';

const first: Ballot = { round: 1, proposer: 'a' };
const old: Ballot = { round: 1, proposer: 'Z' };
const vote = (index: number): Vote => {
  return { ballot: old, entry: { type: 'command', index, ballot: old, data: Uint8Array.of(index) } };
};
const promised = (from: number, next: number | null, ...votes: readonly Vote[]): MultiPaxosMessage => {
  return { type: 'promised', ballot: first, from, votes, next };
};
const types = ({ messages }: Member): string[] => messages.map(({ message }) => message.type);

describe('Multi-Paxos candidacy', () => {
  it('a member does not campaign while its disk is stalled', () => {
    const entries: LogEntry[] = [vote(1).entry];
    const member = new Member(bootstrapRecords(), { stalledWriteMs: 500 });
    member.receive('b', { type: 'accept', ballot: { round: 1, proposer: 'b' }, entries, chosenIndex: 0, round: 0 });
    expect(types(member.campaign())).toEqual([]);
  });

  it('a member does not campaign while it fetches a checkpoint', () => {
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const member = new Member().receive('b', { type: 'accept', ballot, entries: [], chosenIndex: 0, round: 1 });
    member.receive('b', { type: 'truncated', ballot, snapshotIndex: 9 });
    expect(types(member.campaign())).toEqual([]);
  });

  it('a member does not campaign before it is admitted', () => {
    expect(types(new Member(bootstrapRecords(false)).campaign())).not.toContain('prepare');
  });

  it('a candidate steps down if it is missing more entries than fit in memory', () => {
    const member = new Member().campaign().flush();
    expect(member.receive('b', promised(1, null, vote(2_000_000))).state.role).toBe('follower');
  });
});

describe('Multi-Paxos candidate receiving votes in chunks', () => {
  it('requests the next chunk immediately, and resets its election timer', () => {
    const member = new Member().campaign().flush();
    const { election } = member.state.timers;
    member.at(election - 1).receive('b', promised(1, 2, vote(1)));
    expect(member.messages).toMatchObject([{ to: 'b', message: { type: 'prepare', from: 2 } }]);
    expect(member.state.timers.election).toBeGreaterThan(election);
  });

  it('does not become leader while a chunk is missing', () => {
    const member = new Member().campaign().flush();
    member.receive('b', promised(1, 2, vote(1))).receive('b', promised(3, null, vote(3)));
    expect(member.state.role).toBe('candidate');
  });
});

describe('new Multi-Paxos leader', () => {
  it('re-proposes no entries after a recovered membership change', () => {
    const voters = ['a', 'b'].map((id) => ({ id, address: null }));
    const change: LogEntry = { type: 'membership', index: 1, ballot: old, data: { voters, learners: [] } };
    const member = new Member().campaign().flush();
    member.receive('b', promised(1, null, { ballot: old, entry: change }, vote(2)));
    expect(member.state.log.entries.map((entry) => entry?.type)).toEqual(['membership']);
  });

  it('promises its own ballot, and refuses lower ballots', () => {
    const member = new Member([
      ...bootstrapRecords(),
      { type: 'ballots', promised: null, begun: first, chosenIndex: 0 },
    ]);
    const ballot: Ballot = { round: 2, proposer: 'a' };
    member.campaign().flush().receive('b', { type: 'promised', ballot, from: 1, votes: [], next: null });
    const lower: Ballot = { round: 1, proposer: 'b' };
    member.receive('b', { type: 'accept', ballot: lower, entries: [vote(1).entry], chosenIndex: 0, round: 0 });
    expect(types(member)).toContain('refused');
    expect(member.state.role).toBe('leader');
  });

  it('persists its ballot even as the only voter', () => {
    const voters = [{ id: 'a', address: null }];
    const alone: MultiPaxosRecord[] = [
      { type: 'founding', membership: { voters, learners: [] }, identity: 'mine', admitted: true },
      { type: 'introduced' },
    ];
    expect(new Member(alone).campaign().records.at(-1)).toMatchObject({ type: 'ballots', begun: first });
  });

  it('proposes a queued command only once, however many ballots it starts', () => {
    const member = leaderOf();
    member
      .at(member.state.timers.heartbeat)
      .receive('b', { type: 'accepted', ballot: first, acceptedIndex: 0, round: 1 });
    member.command({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
    member.command({ type: 'propose', id: 2, payloads: [Uint8Array.of(7)] }).flush();
    member.receive('b', { type: 'accepted', ballot: first, acceptedIndex: 1, round: 0 });
    for (const round of [2, 3]) {
      const ballot: Ballot = { round, proposer: 'a' };
      member.flush().receive('b', { type: 'promised', ballot, from: 2, votes: [], next: null });
      member.receive('b', { type: 'refused', ballot, promised: { round, proposer: 'b' } });
    }
    const { entries } = member.state.log;
    expect(entries.map((entry) => entry?.type)).toEqual(['membership', 'command']);
  });
});

it.each([
  [1, 3, 3],
  [3, 1, 3],
])('a new leader keeps the vote with the higher round (own: %i, peer: %i, kept: %i)', (own, other, kept) => {
  const voteIn = (round: number): Vote => {
    const ballot = { round, proposer: 'c' };
    return { ballot, entry: { type: 'command', index: 1, ballot, data: Uint8Array.of(round) } };
  };
  const member = new Member([
    ...bootstrapRecords(),
    { type: 'vote', number: 1, chosenIndex: 0, ...voteIn(own) },
    { type: 'ballots', promised: voteIn(3).ballot, begun: null, chosenIndex: 0 },
  ])
    .campaign()
    .flush();
  member.receive('b', { type: 'promised', ballot: member.state.ballot!, from: 1, votes: [voteIn(other)], next: null });
  expect(member.state).toMatchObject({ role: 'leader', log: { entries: [{ data: Uint8Array.of(kept) }] } });
});

it('a candidate ignores a promise from a non-member', () => {
  const member = new Member()
    .campaign()
    .flush()
    .receive('x', promised(1, null, vote(1)));
  expect(member.state).toMatchObject({ role: 'candidate', reported: [] });
});

it.each([
  [false, 'b', 'leader'],
  [true, null, 'leader'],
  [true, 'a', 'leader'],
  [true, 'b', 'follower'],
])(
  'the only voter starts in the expected role (`leaseReads`: %s, last promised to: %s, role: %s)',
  (leaseReads, proposer, role) => {
    const membership = { voters: [{ id: 'a', address: null }], learners: [] };
    const records: MultiPaxosRecord[] = [
      { type: 'founding', membership, identity: 'mine', admitted: true },
      { type: 'ballots', promised: proposer === null ? null : { round: 1, proposer }, begun: null, chosenIndex: 0 },
    ];
    expect(new Member(records, { leaseReads }).command({ type: 'leadIfAlone' }).state.role).toBe(role);
  },
);

it.each([
  [2, []],
  [9, ['promised']],
])('a member that joined at index 5 with a reused id answers `prepare` from index %i with %j', (from, answers) => {
  const ballot = { round: 1, proposer: 'b' };
  const voters = ['a', 'b', 'c'].map((id) => ({ id, address: null }));
  const entries: LogEntry[] = [{ type: 'membership', index: 1, ballot, data: { voters, learners: [] } }];
  const member = new Member([]).receive('b', { type: 'accept', ballot, entries, chosenIndex: 5, round: 0 }).flush();
  expect(types(member.receive('b', { type: 'prepare', ballot: { round: 2, proposer: 'b' }, from }))).toEqual(answers);
});
