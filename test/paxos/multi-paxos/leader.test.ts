import { describe, expect, it } from 'vitest';
import type { Ballot, MultiPaxosCommand, MultiPaxosMessage } from '../../../src/entries/paxos/core.ts';
import { leaderOf, outputsOfType, type Member } from './script.ts';

const first: Ballot = { round: 1, proposer: 'a' };
const accepted = (acceptedIndex: number, round = 0, ballot = first): MultiPaxosMessage => {
  return { type: 'accepted', ballot, acceptedIndex, round };
};
/** A proposal whose accounted size is `bytes`. */
const propose = (id: number, bytes = 100): MultiPaxosCommand => {
  return { type: 'propose', id, payloads: [new Uint8Array(bytes - 64)] };
};
const remove = (id: number, member: string): MultiPaxosCommand => {
  return { type: 'changeMembers', id, change: { type: 'remove', member } };
};
/** Advances to the next heartbeat and delivers the reply from `b`. */
const beat = (member: Member, acceptedIndex: number, ballot = first): Member => {
  member.at(member.state.timers.heartbeat);
  return member.receive('b', accepted(acceptedIndex, member.state.round, ballot));
};
/** Delivers a heartbeat from a leader with a higher ballot. */
const depose = (member: Member): Member => {
  return member.receive('b', {
    type: 'accept',
    ballot: { round: 9, proposer: 'b' },
    entries: [],
    chosenIndex: 0,
    round: 1,
  });
};

describe('deposed Multi-Paxos leader', () => {
  it('refuses pending reads and a membership change that has not started', () => {
    const member = leaderOf().command({ type: 'read', id: 1 }).command(remove(2, 'c'));
    expect(outputsOfType(depose(member), 'refused').map(({ id }) => id)).toEqual([1, 2]);
  });

  it('reports a proposed membership change as `lost`, and refuses proposals queued behind it', () => {
    const member = beat(leaderOf(), 0).command(remove(1, 'c')).command(propose(2));
    depose(member);
    expect(outputsOfType(member, 'lost').map(({ id }) => id)).toEqual([1]);
    expect(outputsOfType(member, 'refused').map(({ id }) => id)).toEqual([2]);
  });

  it('drops its lease and resets `openBytes`', () => {
    const member = beat(leaderOf({ leaseReads: true }), 0).command(propose(1));
    expect(member.state.leaseUntil).toBeGreaterThan(0);
    member.at(member.state.timers.heartbeat);
    expect(depose(member).state).toMatchObject({ leaseUntil: -Infinity, rounds: [], openBytes: 0 });
  });
});

describe('Multi-Paxos leader changing membership', () => {
  it('makes one change at a time', () => {
    const member = leaderOf().command(remove(1, 'c')).command(remove(2, 'b'));
    expect(outputsOfType(member, 'refused')).toMatchObject([{ id: 2, reason: 'changing' }]);
  });

  it('reports a cancelled change as `lost`, because it may still take effect', () => {
    const member = leaderOf().command(remove(1, 'c')).command({ type: 'cancelChange', id: 1 });
    expect(outputsOfType(member, 'lost')).toEqual([{ type: 'lost', id: 1 }]);
  });

  it('waits for a new member to catch up before promoting it to voter', () => {
    const member = beat(leaderOf(), 0);
    const change = { type: 'add', member: { id: 'd', address: null }, as: 'voter' } as const;
    member.command({ type: 'changeMembers', id: 1, change }).flush().receive('b', accepted(1));
    const ballot: Ballot = { round: 2, proposer: 'a' };
    member.flush().receive('b', { type: 'promised', ballot, from: 2, votes: [], next: null });
    const steps = (): number => member.records.filter((one) => one.type === 'vote').length;
    beat(beat(member, 1, ballot), 1, ballot);
    expect(steps()).toBe(1);
    member.receive('d', accepted(1, member.state.round, ballot));
    expect(steps()).toBe(2);
  });

  it('returns `openBytes` to 0 once a membership change completes', () => {
    const member = beat(leaderOf(), 0).command(remove(1, 'c')).flush().receive('b', accepted(1));
    const ballot: Ballot = { round: 2, proposer: 'a' };
    member.flush().receive('b', { type: 'promised', ballot, from: 2, votes: [], next: null }).flush();
    expect(member.state).toMatchObject({ role: 'leader', openBytes: 0 });
  });
});

describe('`maxOpenBytes` on a Multi-Paxos leader', () => {
  const refused = (member: Member): unknown[] => outputsOfType(member, 'refused').map(({ reason }) => reason);

  it('accepts proposals up to the limit, then refuses with `overloaded`', () => {
    const member = leaderOf({ maxOpenBytes: 1000 }).command(propose(1, 500)).command(propose(2, 500));
    expect(refused(member)).toEqual([]);
    expect(refused(member.command(propose(3)))).toEqual(['overloaded']);
  });

  it('accepts a single proposal larger than the limit', () => {
    const member = leaderOf({ maxOpenBytes: 1000 }).command(propose(1, 5000));
    expect(refused(member)).toEqual([]);
    expect(refused(member.command(propose(2)))).toEqual(['overloaded']);
  });
});

describe('Multi-Paxos leader receiving `accepted`', () => {
  const peer = ({ state }: Member) => state.peers.find(({ id }) => id === 'b');

  it('does not advance the chosen index beyond its last proposal', () => {
    const member = leaderOf().command(propose(1)).flush().receive('b', accepted(9)).receive('c', accepted(9));
    expect(member.state.chosenIndex).toBe(1);
  });

  it("does not roll back a peer's progress on a stale reply", () => {
    const member = leaderOf().command(propose(1)).command(propose(2));
    member.receive('b', accepted(2, 2)).receive('b', accepted(1, 1)).receive('b', accepted(1));
    expect(peer(member)).toMatchObject({ acceptedIndex: 2, round: 2 });
  });

  it('sends a new chosen index to a member only once', () => {
    const member = beat(leaderOf(), 0).command(propose(1)).flush().receive('b', accepted(1));
    expect(member.messages).toMatchObject([{ to: 'b', message: { chosenIndex: 1 } }]);
    expect(member.command({ type: 'applied', index: 1 }).messages).toEqual([]);
  });
});

describe('Multi-Paxos leader with no log entries in memory', () => {
  /** `c` lacks the only entry. */
  const behind = (): Member => {
    return beat(leaderOf({ logMemoryBytes: 0 }), 0)
      .command(propose(1))
      .flush()
      .receive('b', accepted(1));
  };
  /** Returns the log reads requested during the next heartbeats, whose replies show that `c` has nothing. */
  const read = (member: Member): unknown[] => {
    return Array.from({ length: 20 }).flatMap(() => [
      ...outputsOfType(member.at(member.state.timers.heartbeat), 'readLog'),
      ...outputsOfType(member.receive('b', accepted(1, member.state.round)), 'readLog'),
      ...outputsOfType(member.receive('c', accepted(0, member.state.round)), 'readLog'),
    ]);
  };

  it('runs one log read at a time for a lagging member', () => {
    expect(read(behind())).toMatchObject([{ reader: 'c', from: 1 }]);
  });

  it('reads the log again when the entries it sent are lost', () => {
    const member = behind();
    read(member);
    const entry = { type: 'command', index: 1, ballot: first, data: new Uint8Array(36) } as const;
    member.command({ type: 'logRead', reader: 'c', entries: [entry] });
    expect(member.messages).toMatchObject([{ to: 'c', message: { entries: [{ index: 1 }] } }]);
    expect(read(member)).toMatchObject([{ reader: 'c', from: 1 }]);
  });
});

it("a Multi-Paxos leader ignores a candidate's `prepare`, even for a higher ballot", () => {
  const member = leaderOf().receive('c', { type: 'prepare', ballot: { round: 9, proposer: 'c' }, from: 1 });
  expect(member.state).toMatchObject({ role: 'leader', promised: first });
});

it('a leader steps down once no quorum has answered for an election timeout', () => {
  const member = leaderOf();
  member.at(member.state.timers.quorum - 1).receive('b', accepted(0, 1));
  expect(member.at(member.state.timers.quorum).state.role).toBe('leader');
  expect(member.at(member.state.timers.quorum).state.role).toBe('follower');
});

it("a deposed leader emits `refused` for local calls, but not for a follower's `readIndex` request", () => {
  const member = beat(leaderOf(), 0).command(remove(1, 'c')).command({ type: 'read', id: 2 });
  member.receive('b', { type: 'readIndex', ask: 7, incarnation: 1 });
  member.command({ type: 'read', id: 3 }).command(propose(4)).command(propose(5));
  expect(outputsOfType(depose(member), 'refused').map(({ id }) => id)).toEqual([2, 3, 4, 5]);
});

it('a responsive new member is promoted to voter only once it has all chosen entries', () => {
  const change = { type: 'add', member: { id: 'd', address: null }, as: 'voter' } as const;
  const ballot = { round: 2, proposer: 'a' };
  const member = beat(leaderOf(), 0)
    .command({ type: 'changeMembers', id: 1, change })
    .flush()
    .receive('b', accepted(1));
  member.flush().receive('b', { type: 'promised', ballot, from: 2, votes: [], next: null });
  beat(member, 1, ballot);
  expect(member.receive('d', accepted(0, 1, ballot)).state.acceptedIndex).toBe(1);
  expect(member.receive('d', accepted(1, 1, ballot)).state.acceptedIndex).toBe(2);
});

it('entries read from the journal are not sent to a member that has since acknowledged them', () => {
  const member = beat(leaderOf({ logMemoryBytes: 0 }), 0)
    .command(propose(1))
    .flush()
    .receive('b', accepted(1));
  expect(outputsOfType(member.receive('c', accepted(0, 1)), 'readLog')).toHaveLength(1);
  const entries = [{ type: 'command', index: 1, ballot: first, data: new Uint8Array(36) }] as const;
  expect(member.receive('c', accepted(1)).command({ type: 'logRead', reader: 'c', entries }).messages).toEqual([]);
});

describe('reads that are pending when a leader of Multi-Paxos starts a new ballot', () => {
  const read = (member: Member): Member => {
    for (const id of [11, 12, 13]) member.command({ type: 'read', id });
    return member;
  };
  const readableAt = (index: number): unknown[] => [11, 12, 13].map((id) => ({ type: 'readable', id, index }));
  const second: Ballot = { round: 2, proposer: 'a' };
  const withoutC = (member: Member): Member => {
    member.command(remove(1, 'c')).flush().receive('b', accepted(1)).flush();
    return member.receive('b', { type: 'promised', ballot: second, from: 2, votes: [], next: null }).flush();
  };

  it.each([false, true])('the reads see entries chosen earlier by another leader (leaseReads: %s)', (leaseReads) => {
    const other: Ballot = { round: 5, proposer: 'c' };
    const ballot: Ballot = { round: 6, proposer: 'a' };
    const entry = { type: 'command', index: 1, ballot: other, data: Uint8Array.of(1) } as const;
    const member = read(leaderOf({ leaseReads }));
    member.receive('b', { type: 'refused', ballot: first, promised: other }).flush();
    member.receive('b', { type: 'promised', ballot, from: 1, votes: [{ ballot: other, entry }], next: null }).flush();
    expect([1, 2, 3, 4, 5].flatMap(() => outputsOfType(beat(member, 1, ballot), 'readable'))).toEqual(readableAt(1));
  });

  it('the reads are confirmed within two heartbeats, even after a long-running previous ballot', () => {
    const member = leaderOf();
    for (let count = 0; count < 20; count++) beat(member, 0);
    withoutC(read(member));
    expect([1, 2].flatMap(() => outputsOfType(beat(member, 1, second), 'readable'))).toEqual(readableAt(1));
  });

  it('the reads are confirmed even if no other member is left to reply', () => {
    const member = read(beat(withoutC(beat(leaderOf(), 0)), 1, second));
    member.command(remove(2, 'b')).flush();
    expect([
      ...outputsOfType(member.receive('b', accepted(2, 0, second)), 'readable'),
      ...outputsOfType(member.flush(), 'readable'),
      ...outputsOfType(member.at(member.state.timers.heartbeat), 'readable'),
    ]).toEqual(readableAt(2));
  });
});
