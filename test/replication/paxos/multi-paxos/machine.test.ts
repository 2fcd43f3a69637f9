import { describe, expect, it } from 'vitest';
import type {
  Ballot,
  LogEntry,
  MultiPaxosCommand,
  MultiPaxosMessage,
  MultiPaxosRecord,
  Vote,
} from '../../../../src/entries/paxos/core.js';
import { founding, Member } from './script.js';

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

/** A member that leads in the first ballot of all. */
function leader(): Member {
  return new Member().campaign().stores().hears('b', promised(first)).stores();
}

describe('a member of Multi-Paxos', () => {
  it('promises only after the promise is durable', () => {
    const { messages } = new Member().hears('b', prepare('b'));
    expect(messages).toMatchObject([{ to: 'b', message: { type: 'promised', votes: [] }, after: 1 }]);
  });

  it('promises nothing to others while a leader is there, nor right after a start with leases', () => {
    const heartbeat = {
      type: 'accept',
      ballot: { round: 1, proposer: 'b' },
      entries: [],
      chosenIndex: 0,
      round: 1,
    } as const;
    expect(new Member().hears('b', heartbeat).hears('c', prepare('c')).messages).toEqual([]);
    const started = new Member(founding(), { leaseReads: true, electionTimeoutMs: 100 });
    expect(started.hears('c', prepare('c')).messages).toEqual([]);
    expect(started.at(100).hears('c', prepare('c')).messages).toMatchObject([{ message: { type: 'promised' } }]);
  });

  it('takes no ballot from anybody but the one that it names', () => {
    expect(new Member().hears('c', prepare('b')).messages).toEqual([]);
  });

  it('that knows no members promises nothing: it may have forgotten', () => {
    expect(new Member([]).hears('b', prepare('b')).messages).toEqual([]);
  });

  it('takes no more from a leader than maxOpenBytes ahead of its disk, and goes on when that has written', () => {
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const accept = (index: number): MultiPaxosMessage => {
      return { type: 'accept', ballot, entries: [large(index, ballot)], chosenIndex: 0, round: 0 };
    };
    const member = new Member(founding(), { maxOpenBytes: 1000 });
    for (const index of [1, 2, 3, 4]) member.hears('b', accept(index));
    expect(member.state.acceptedIndex).toBe(2);
    expect(member.stores().hears('b', accept(3)).state.acceptedIndex).toBe(3);
  });

  it('says that it has accepted once all votes of the turn are durable, however many messages brought them', () => {
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const accept = (index: number): MultiPaxosMessage => {
      return { type: 'accept', ballot, entries: [large(index, ballot)], chosenIndex: 0, round: 0 };
    };
    const member = new Member().hears('b', accept(1)).stores();
    const { messages, state } = member.hears('b', accept(2), accept(3));
    expect(messages).toEqual([{ to: 'b', message: accepted(ballot, 3), after: state.writeCount }]);
  });

  it('stays with the leader of the present members when one comes that only former members have elected', () => {
    const others = ['a', 'b', 'd'].map((id) => ({ id, address: null }));
    const ballot: Ballot = { round: 1, proposer: 'b' };
    const change: LogEntry = { type: 'membership', index: 1, ballot, data: { voters: others, learners: [] } };
    const from = (proposer: string, round: number, chosenIndex: number): MultiPaxosMessage => {
      return { type: 'accept', ballot: { round, proposer }, entries: [], chosenIndex, round: 1 };
    };
    const member = new Member().hears('b', { type: 'accept', ballot, entries: [change], chosenIndex: 1, round: 1 });
    expect(member.hears('c', from('c', 2, 0)).state.leader).toBe('b');
    expect(member.hears('c', from('c', 3, 1)).state.leader).toBe('c'); // who knows of the change has asked those members
    member.hears('d', from('d', 4, 0)).at(9999);
    expect(member.hears('c', from('c', 5, 0)).state.leader).toBe('c'); // nobody else is there
  });

  it('does not take a leader for gone that goes on in another ballot', () => {
    const heartbeat: MultiPaxosMessage = {
      type: 'accept',
      ballot: { round: 1, proposer: 'b' },
      entries: [],
      chosenIndex: 0,
      round: 1,
    };
    const member = new Member().hears('b', heartbeat).does({ type: 'read', id: 1 }).hears('b', prepare('b'));
    expect(member.state.leader).toBe('b');
    expect(outputsOf(member, 'refused')).toEqual([]);
  });

  it('has a snapshot stored once all that it covers is durable here', () => {
    const member = leader().does(propose(1));
    for (const from of ['b', 'c']) member.hears(from, accepted(first, 1)); // chosen, by two other disks of three
    expect(member.state.lastApplied).toBe(1);
    expect(outputsOf(member.does({ type: 'snapshot', index: 1 }), 'checkpoint')).toEqual([]);
    expect(outputsOf(member.stores(), 'checkpoint')).toMatchObject([{ header: { index: 1 } }]);
  });
});

describe('a leader of Multi-Paxos', () => {
  it('proposes nothing behind a change of members before it is chosen and those have promised', () => {
    const member = leader();
    member.at(member.state.timers.heartbeat).hears('b', accepted(first, 0, 1)); // so the members know who they are
    member.does({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
    expect(outputsOf(member.does(propose(2)), 'accepted')).toEqual([]);
    member.stores();
    expect(outputsOf(member.hears('b', accepted(first, 1)), 'accepted')).toEqual([]);
    const second: Ballot = { round: 2, proposer: 'a' };
    expect(member.state.ballot).toEqual(second);
    expect(outputsOf(member.hears('b', promised(second, 2)), 'accepted')).toEqual([
      { type: 'accepted', id: 2, index: 2, ballot: second },
    ]);
  });

  it('proposes again what it was told of, and fills gaps with nothing', () => {
    const old = (index: number): Vote => {
      const ballot = { round: 1, proposer: 'Z' }; // below the one of the candidate
      return { ballot, entry: { type: 'command', index, ballot, data: Uint8Array.of(index) } };
    };
    const member = new Member()
      .campaign()
      .stores()
      .hears('b', promised(first, 1, old(1), old(3)));
    expect(member.state.log.entries).toMatchObject([
      { type: 'command', data: Uint8Array.of(1) },
      { type: 'noop', ballot: first },
      { type: 'command', data: Uint8Array.of(3) },
    ]);
  });

  it('counts what it proposes again for maxOpenBytes, until that is chosen and durable', () => {
    const ballot = { round: 1, proposer: 'Z' };
    const votes = [1, 2].map((index): Vote => ({ ballot, entry: large(index, ballot) }));
    const member = new Member(founding(), { maxOpenBytes: 1000 }).campaign().stores();
    member.hears('b', promised(first, 1, ...votes));
    expect(outputsOf(member.does(propose(1)), 'refused')).toMatchObject([{ reason: 'overloaded' }]);
    member.stores().hears('b', accepted(first, 2));
    expect(member.state.openBytes).toBe(0);
    expect(outputsOf(member.does(propose(2)), 'accepted')).toMatchObject([{ index: 3 }]);
  });
});

describe('a leader of Multi-Paxos whose follower was restarted', () => {
  it('sends it again what it has forgotten', () => {
    const member = leader().does(propose(1)).does(propose(2));
    /** What the next heartbeat brings `b`, which then says how far it has accepted. */
    const beat = (acceptedIndex: number): number[] => {
      const { messages } = member.at(member.state.timers.heartbeat);
      member.hears('b', accepted(first, acceptedIndex, member.state.round));
      const forB = messages.filter(({ to }) => to === 'b').map(({ message }) => message);
      return forB.flatMap((message) => (message.type === 'accept' ? message.entries : [])).map(({ index }) => index);
    };
    beat(2);
    beat(1);
    expect([beat(1), beat(1)].flat()).toEqual([2]);
  });
});

describe('a leader of Multi-Paxos that others ask for reads', () => {
  it('gives one place to the questions that a member repeats before it has chosen again what it found', () => {
    const ballot: Ballot = { round: 1, proposer: 'Z' };
    const found: Vote = { ballot, entry: large(1, ballot) };
    const member = new Member(founding(), { maxPendingReads: 2 })
      .campaign()
      .stores()
      .hears('b', promised(first, 1, found));
    for (let ask = 1; ask <= 20; ask++) member.hears('b', { type: 'readIndex', ask, incarnation: 5 });
    for (let ask = 1; ask <= 20; ask++) member.hears('b', { type: 'readIndex', ask, incarnation: 6 }); // after a restart
    expect(member.state.reads).toMatchObject([
      { from: 'b', id: 20, incarnation: 5 },
      { from: 'b', id: 20, incarnation: 6 },
    ]);
  });
});

describe('a leader of Multi-Paxos to which a minority comes back', () => {
  /** What it hears of `d` and `e`, who had promised higher ballots, while `b` and `c` follow it. */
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
    const member = new Member(records).campaign().stores();
    return member.hears('b', promised(first)).hears('c', promised(first)).stores();
  }

  it('goes on above all that they had promised, also when it hears of the highest last', () => {
    const member = leaderOfFive()
      .hears('d', refused(first, 4))
      .hears('d', refused(first, 8))
      .hears('d', refused(fifth, 8));
    expect(member.state).toMatchObject({ leader: 'a', ballot: { round: 9 } });
    for (const from of ['b', 'c']) member.hears(from, promised({ round: 9, proposer: 'a' }));
    expect(member.state.role).toBe('leader');
  });

  it('gives way after an election timeout in which no quorum promised, however often it was refused', () => {
    const member = leaderOfFive().hears('d', refused(first, 4));
    const { election } = member.state.timers;
    member.at(election - 1).hears('d', refused(fifth, 8));
    expect(member.state.leader).toBe('a');
    expect(member.at(election).state.leader).toBeNull();
  });
});

describe('a leader of Multi-Paxos whose disk', () => {
  /**
   * Whether it leads after some seconds in which the others answer, and its disk writes one of ten entries in each of the
   * first.
   */
  function leads(seconds: number, writing: number): boolean {
    const member = leader();
    const written = member.state.writeCount;
    for (let id = 1; id <= 10; id++) member.does(propose(id));
    const begin = member.state.timers.quorum - 1000;
    for (let second = 1; second <= seconds; second++) {
      member.at(begin + second * 1000 - 1).hears('b', accepted(first, 0, second));
      if (second <= writing) member.stores(written + second);
      member.at(begin + second * 1000);
    }
    return member.state.role === 'leader';
  }

  it('hangs gives way', () => {
    expect(leads(3, 1)).toBe(false);
  });

  it('hangs goes on leading when nobody else could', () => {
    const voters = [{ id: 'a', address: null }];
    const alone: MultiPaxosRecord[] = [
      { type: 'founding', membership: { voters, learners: [] }, identity: 'mine', admitted: true },
      { type: 'introduced' },
    ];
    const member = new Member(alone).campaign().does(propose(1));
    for (let i = 0; i < 9; i++) member.at(member.state.timers.quorum);
    expect(member.state.role).toBe('leader');
  });

  it('is slow, but writes, goes on', () => {
    expect(leads(9, 9)).toBe(true);
  });
});
