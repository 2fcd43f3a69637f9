import { describe, expect, it } from 'vitest';
import type {
  Ballot,
  LogEntry,
  MultiPaxosCommand,
  MultiPaxosMessage,
  MultiPaxosRecord,
  Vote,
} from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, Member } from './script.ts';

const first: Ballot = { round: 1, proposer: 'a' };
const promised = (ballot: Ballot, from = 1, ...votes: readonly Vote[]): MultiPaxosMessage => {
  return { type: 'promised', ballot, from, votes, next: null };
};
const accepted = (ballot: Ballot, acceptedIndex: number, round = 0): MultiPaxosMessage => {
  return { type: 'accepted', ballot, acceptedIndex, round };
};
const prepare = (proposer: string, round = 9): MultiPaxosMessage => {
  return { type: 'prepare', ballot: { round, proposer }, from: 1 };
};
const propose = (id: number): MultiPaxosCommand => ({ type: 'propose', id, payloads: [Uint8Array.of(id)] });
/** An entry that counts for 500 bytes. */
const large = (index: number, ballot: Ballot): LogEntry => {
  return { type: 'command', index, ballot, data: new Uint8Array(500 - 64) };
};
const outputsOf = (member: Member, type: string): unknown[] =>
  member.outputs.map(({ output }) => output).filter((output) => output.type === type);

/** Returns a member that leads in the very first ballot. */
function leader(): Member {
  return new Member().campaign().flush().receive('b', promised(first)).flush();
}

describe('Multi-Paxos member', () => {
  it('promises only after the promise is durable', () => {
    const { messages } = new Member().receive('b', prepare('b'));
    expect(messages).toMatchObject([{ to: 'b', message: { type: 'promised', votes: [] }, after: 1 }]);
  });

  it('ignores `prepare` while it has a live leader, and just after startup with `leaseReads`', () => {
    const heartbeat = {
      type: 'accept',
      ballot: { round: 1, proposer: 'b' },
      entries: [],
      chosenIndex: 0,
      round: 1,
    } as const;
    expect(new Member().receive('b', heartbeat).receive('c', prepare('c')).messages).toEqual([]);
    const started = new Member(bootstrapRecords(), { leaseReads: true, electionTimeoutMs: 100 });
    expect(started.receive('c', prepare('c')).messages).toEqual([]);
    expect(started.at(100).receive('c', prepare('c')).messages).toMatchObject([{ message: { type: 'promised' } }]);
  });

  it('ignores a ballot whose proposer is not the sender', () => {
    expect(new Member().receive('c', prepare('b')).messages).toEqual([]);
  });

  it('makes no promise without a known membership, since it may have lost its journal', () => {
    expect(new Member([]).receive('b', prepare('b')).messages).toEqual([]);
  });

  it('stops accepting at `maxOpenBytes` of unflushed entries, and resumes after a flush', () => {
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const accept = (index: number): MultiPaxosMessage => {
      return { type: 'accept', ballot, entries: [large(index, ballot)], chosenIndex: 0, round: 0 };
    };
    const member = new Member(bootstrapRecords(), { maxOpenBytes: 1000 });
    for (const index of [1, 2, 3, 4]) member.receive('b', accept(index));
    expect(member.state.acceptedIndex).toBe(2);
    expect(member.flush().receive('b', accept(3)).state.acceptedIndex).toBe(3);
  });

  it('sends one `accepted` for a batch of messages, after all their votes are durable', () => {
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const accept = (index: number): MultiPaxosMessage => {
      return { type: 'accept', ballot, entries: [large(index, ballot)], chosenIndex: 0, round: 0 };
    };
    const member = new Member().receive('b', accept(1)).flush();
    const { messages, state } = member.receive('b', accept(2), accept(3));
    expect(messages).toEqual([{ to: 'b', message: accepted(ballot, 3), after: state.writeCount }]);
  });

  it('keeps its current leader when a rival was elected by an outdated membership', () => {
    const others = ['a', 'b', 'd'].map((id) => ({ id, address: null }));
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const change: LogEntry = { type: 'membership', index: 1, ballot, data: { voters: others, learners: [] } };
    const from = (proposer: string, round: number, chosenIndex: number): MultiPaxosMessage => {
      return { type: 'accept', ballot: { round, proposer }, entries: [], chosenIndex, round: 1 };
    };
    const member = new Member().receive('b', { type: 'accept', ballot, entries: [change], chosenIndex: 1, round: 1 });
    expect(member.receive('c', from('c', 2, 0)).state.leader).toBe('b');
    // `c` knows of the change, so the new members elected it.
    expect(member.receive('c', from('c', 3, 1)).state.leader).toBe('c');
    member.receive('d', from('d', 4, 0)).at(9999);
    expect(member.receive('c', from('c', 5, 0)).state.leader).toBe('c'); // no other leader is alive
  });

  it('keeps its leader and pending reads when that leader starts a new ballot', () => {
    const heartbeat: MultiPaxosMessage = {
      type: 'accept',
      ballot: { round: 1, proposer: 'b' },
      entries: [],
      chosenIndex: 0,
      round: 1,
    };
    const member = new Member().receive('b', heartbeat).command({ type: 'read', id: 1 }).receive('b', prepare('b'));
    expect(member.state.leader).toBe('b');
    expect(outputsOf(member, 'refused')).toEqual([]);
  });

  it('stores a snapshot only once all entries that it covers are durable locally', () => {
    const member = leader().command(propose(1));
    for (const from of ['b', 'c']) member.receive(from, accepted(first, 1)); // chosen by the other two members
    expect(member.state.lastApplied).toBe(1);
    expect(outputsOf(member.command({ type: 'snapshot', index: 1 }), 'checkpoint')).toEqual([]);
    expect(outputsOf(member.flush(), 'checkpoint')).toMatchObject([{ header: { index: 1 } }]);
  });
});

describe('Multi-Paxos leader', () => {
  it('holds proposals until a membership change is chosen and the new members have promised', () => {
    const member = leader();
    // Confirms that a quorum knows the current membership.
    member.at(member.state.timers.heartbeat).receive('b', accepted(first, 0, 1));
    member.command({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
    expect(outputsOf(member.command(propose(2)), 'accepted')).toEqual([]);
    member.flush();
    expect(outputsOf(member.receive('b', accepted(first, 1)), 'accepted')).toEqual([]);
    const second: Ballot = { round: 2, proposer: 'a' };
    expect(member.state.ballot).toEqual(second);
    expect(outputsOf(member.receive('b', promised(second, 2)), 'accepted')).toEqual([
      { type: 'accepted', id: 2, index: 2, ballot: second },
    ]);
  });

  it('re-proposes reported votes and fills gaps with no-ops', () => {
    const old = (index: number): Vote => {
      const ballot = { round: 1, proposer: 'Z' }; // lower than the candidate's ballot
      return { ballot, entry: { type: 'command', index, ballot, data: Uint8Array.of(index) } };
    };
    const member = new Member()
      .campaign()
      .flush()
      .receive('b', promised(first, 1, old(1), old(3)));
    expect(member.state.log.entries).toMatchObject([
      { type: 'command', data: Uint8Array.of(1) },
      { type: 'noop', ballot: first },
      { type: 'command', data: Uint8Array.of(3) },
    ]);
  });

  it('counts re-proposed entries towards `maxOpenBytes` until they are chosen and durable', () => {
    const ballot = { round: 1, proposer: 'Z' };
    const votes = [1, 2].map((index): Vote => ({ ballot, entry: large(index, ballot) }));
    const member = new Member(bootstrapRecords(), { maxOpenBytes: 1000 }).campaign().flush();
    member.receive('b', promised(first, 1, ...votes));
    expect(outputsOf(member.command(propose(1)), 'refused')).toMatchObject([{ reason: 'overloaded' }]);
    member.flush().receive('b', accepted(first, 2));
    expect(member.state.openBytes).toBe(0);
    expect(outputsOf(member.command(propose(2)), 'accepted')).toMatchObject([{ index: 3 }]);
  });
});

describe('Multi-Paxos leader with a restarted follower', () => {
  it('resends the entries that the follower has lost', () => {
    const member = leader().command(propose(1)).command(propose(2));
    /** Returns the indexes sent to `b` at the next heartbeat. `b` replies with `acceptedIndex`. */
    const beat = (acceptedIndex: number): number[] => {
      const { messages } = member.at(member.state.timers.heartbeat);
      member.receive('b', accepted(first, acceptedIndex, member.state.round));
      const forB = messages.filter(({ to }) => to === 'b').map(({ message }) => message);
      return forB.flatMap((message) => (message.type === 'accept' ? message.entries : [])).map(({ index }) => index);
    };
    beat(2);
    beat(1);
    expect([beat(1), beat(1)].flat()).toEqual([2]);
  });
});

describe('Multi-Paxos leader serving `readIndex` requests', () => {
  it("merges a member's repeated requests until the recovered entries are chosen", () => {
    const ballot: Ballot = { round: 1, proposer: 'Z' };
    const found: Vote = { ballot, entry: large(1, ballot) };
    const member = new Member(bootstrapRecords(), { maxPendingReads: 2 })
      .campaign()
      .flush()
      .receive('b', promised(first, 1, found));
    for (let ask = 1; ask <= 20; ask++) member.receive('b', { type: 'readIndex', ask, incarnation: 5 });
    // After a restart.
    for (let ask = 1; ask <= 20; ask++) member.receive('b', { type: 'readIndex', ask, incarnation: 6 });
    expect(member.state.reads).toMatchObject([
      { from: 'b', id: 20, incarnation: 5 },
      { from: 'b', id: 20, incarnation: 6 },
    ]);
  });
});

describe('Multi-Paxos leader when a partitioned minority rejoins', () => {
  /** A refusal from the minority, `d` and `e`, which promised higher ballots while `b` and `c` followed the leader. */
  const refused = (ballot: Ballot, round: number): MultiPaxosMessage => {
    return { type: 'refused', ballot, promised: { round, proposer: 'e' } };
  };
  const fifth: Ballot = { round: 5, proposer: 'a' };

  function leaderOfFive(): Member {
    const voters = ['a', 'b', 'c', 'd', 'e'].map((id) => ({ id, address: null }));
    const records: MultiPaxosRecord[] = [
      { type: 'founding', membership: { voters, learners: [] }, identity: 'mine', admitted: true },
      { type: 'introduced' },
    ];
    const member = new Member(records).campaign().flush();
    return member.receive('b', promised(first)).receive('c', promised(first)).flush();
  }

  it('moves to a ballot higher than every promise that the minority reports', () => {
    const member = leaderOfFive()
      .receive('d', refused(first, 4))
      .receive('d', refused(first, 8))
      .receive('d', refused(fifth, 8));
    expect(member.state).toMatchObject({ leader: 'a', ballot: { round: 9 } });
    for (const from of ['b', 'c']) member.receive(from, promised({ round: 9, proposer: 'a' }));
    expect(member.state.role).toBe('leader');
  });

  it('steps down after an election timeout without a quorum of promises, despite new refusals', () => {
    const member = leaderOfFive().receive('d', refused(first, 4));
    const { election } = member.state.timers;
    member.at(election - 1).receive('d', refused(fifth, 8));
    expect(member.state.leader).toBe('a');
    expect(member.at(election).state.leader).toBeNull();
  });
});

describe('Multi-Paxos leader with a slow disk', () => {
  /**
   * Whether the member still leads after `seconds` with a responsive quorum. Its disk writes one of ten entries per
   * second for the first `writing` seconds.
   */
  function leads(seconds: number, writing: number): boolean {
    const member = leader();
    const written = member.state.writeCount;
    for (let id = 1; id <= 10; id++) member.command(propose(id));
    const begin = member.state.timers.quorum - 1000;
    for (let second = 1; second <= seconds; second++) {
      member.at(begin + second * 1000 - 1).receive('b', accepted(first, 0, second));
      if (second <= writing) member.flush(written + second);
      member.at(begin + second * 1000);
    }
    return member.state.role === 'leader';
  }

  it('steps down when its disk stalls', () => {
    expect(leads(3, 1)).toBe(false);
  });

  it('keeps leading with a stalled disk if it is the only voter', () => {
    const voters = [{ id: 'a', address: null }];
    const alone: MultiPaxosRecord[] = [
      { type: 'founding', membership: { voters, learners: [] }, identity: 'mine', admitted: true },
      { type: 'introduced' },
    ];
    const member = new Member(alone).campaign().command(propose(1));
    for (let i = 0; i < 9; i++) member.at(member.state.timers.quorum);
    expect(member.state.role).toBe('leader');
  });

  it('keeps leading while its disk makes progress', () => {
    expect(leads(9, 9)).toBe(true);
  });
});
