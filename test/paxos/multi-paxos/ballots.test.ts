import { describe, expect, it } from 'vitest';
import type { Ballot, LogEntry, MultiPaxosMessage } from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, Member } from './script.ts';

const ballot = (round: number, proposer: string): Ballot => ({ round, proposer });
const entry = (index: number, proposedIn: Ballot, value = index): LogEntry => {
  return { type: 'command', index, ballot: proposedIn, data: Uint8Array.of(value) };
};
const accept = (round: number, proposer: string, ...entries: LogEntry[]): MultiPaxosMessage => {
  return { type: 'accept', ballot: ballot(round, proposer), entries, chosenIndex: 0, round: 0 };
};
const promised = (to: Ballot): MultiPaxosMessage => ({ type: 'promised', ballot: to, from: 1, votes: [], next: null });
const accepted = (to: Ballot, acceptedIndex: number, round = 0): MultiPaxosMessage => {
  return { type: 'accepted', ballot: to, acceptedIndex, round };
};
const first = ballot(1, 'a');

/** Returns a member that leads in the very first ballot. */
function leader(options: ConstructorParameters<typeof Member>[1] = {}): Member {
  return new Member(bootstrapRecords(), options).campaign().flush().receive('b', promised(first)).flush();
}

describe('Multi-Paxos proposer', () => {
  it('does not reuse a ballot after a restart, even if no member promised it', () => {
    const before = new Member().campaign();
    expect(before.messages[0]!.message).toMatchObject({ type: 'prepare', ballot: first });
    const after = new Member(before.records).campaign();
    expect(after.messages[0]!.message).toMatchObject({ type: 'prepare', ballot: ballot(2, 'a') });
  });

  it('does not count a promise that was made to an earlier ballot', () => {
    const member = new Member().campaign().flush().campaign().flush();
    member.receive('b', promised(first));
    expect(member.state.role).toBe('candidate');
    member.receive('b', promised(ballot(2, 'a')));
    expect(member.state.role).toBe('leader');
  });

  it('does not count acceptances of an earlier ballot towards choosing an entry', () => {
    const member = leader().command({ type: 'propose', id: 1, payloads: [Uint8Array.of(1)] });
    member.flush().receive('b', { type: 'refused', ballot: first, promised: ballot(1, 'b') });
    const second = ballot(2, 'a');
    member.flush().receive('b', promised(second)).flush();
    expect(member.state).toMatchObject({ role: 'leader', ballot: second });
    expect(member.receive('c', accepted(first, 1)).state.chosenIndex).toBe(0);
    expect(member.receive('c', accepted(second, 1)).state.chosenIndex).toBe(1);
  });

  it('counts its lease from when it sent the heartbeat, not from the answer', () => {
    const member = leader({ leaseReads: true, electionTimeoutMs: 1000, maxClockDrift: 0, heartbeatIntervalMs: 500 });
    const sentAt = member.state.timers.heartbeat;
    member
      .at(sentAt)
      .at(sentAt + 400)
      .receive('b', accepted(first, 0, member.state.round));
    const read = (at: number): unknown => member.at(at).command({ type: 'read', id: at }).outputs[0]?.output.type;
    expect(read(sentAt + 499)).toBe('readable');
    expect(read(sentAt + 1001)).toBeUndefined();
  });
});

describe('first command of a Multi-Paxos log', () => {
  const begin = Uint8Array.of(100);
  const payloads = ({ state }: Member): unknown[] => {
    return state.log.entries.map((one) => (one?.type === 'command' ? one.data[0] : one));
  };
  /** Returns the payloads that a new leader proposes after `b` reports these votes. */
  const proposedAfter = (...found: LogEntry[]): unknown[] => {
    const votes = found.map((vote) => ({ ballot: vote.ballot, entry: vote }));
    const member = new Member().command({ type: 'firstCommand', data: begin }).campaign().flush();
    member.receive('b', { type: 'promised', ballot: first, from: 1, votes, next: null });
    return payloads(member);
  };

  it('precedes a command proposed immediately after the election', () => {
    const member = new Member().command({ type: 'firstCommand', data: begin }).campaign().flush();
    member.receive('b', promised(first)).command({ type: 'propose', id: 1, payloads: [Uint8Array.of(1)] });
    expect(payloads(member)).toEqual([100, 1]);
  });

  it('refills its original slot if it was lost but later entries survived', () => {
    expect(proposedAfter(entry(2, ballot(1, 'b'), 7))).toEqual([100, 7]);
  });

  it("is not proposed again after a former leader's command", () => {
    expect(proposedAfter(entry(1, ballot(1, 'b'), 7))).toEqual([7]);
  });
});

describe('Multi-Paxos acceptor', () => {
  it('accepts entries in a ballot higher than its promised ballot', () => {
    const member = new Member().receive('b', { type: 'prepare', ballot: ballot(1, 'b'), from: 1 }).flush();
    member.receive('c', accept(2, 'c', entry(1, ballot(2, 'c'))));
    expect(member.messages.map(({ message }) => message)).toEqual([accepted(ballot(2, 'c'), 1)]);
  });

  it('treats accepting in a ballot as promising that ballot', () => {
    const member = new Member().receive('c', accept(2, 'c', entry(1, ballot(2, 'c')))).flush();
    member.receive('b', accept(1, 'b', entry(1, ballot(1, 'b'))));
    expect(member.messages[0]!.message).toEqual({ type: 'refused', ballot: ballot(1, 'b'), promised: ballot(2, 'c') });
  });

  it('replies only once its promise or votes are durable', () => {
    const member = new Member().receive('b', { type: 'prepare', ballot: ballot(1, 'b'), from: 1 });
    expect(member.messages.map(({ after }) => after)).toEqual([1]);
    member.flush().receive('b', accept(1, 'b', entry(1, ballot(1, 'b')), entry(2, ballot(1, 'b'))));
    expect(member.messages.map(({ after }) => after)).toEqual([3]);
  });

  it.each(['while it runs', 'after a restart'])(
    "reports an entry's acceptance ballot rather than the entry's original ballot (%s)",
    (when) => {
      const member = new Member().receive('b', accept(2, 'b', entry(1, ballot(1, 'c')))).flush();
      const told = when === 'while it runs' ? member.at(5000) : new Member(member.records);
      told.receive('c', { type: 'prepare', ballot: ballot(3, 'c'), from: 1 });
      const votes = [{ ballot: ballot(2, 'b'), entry: entry(1, ballot(1, 'c')) }];
      expect(told.messages.at(-1)!.message).toMatchObject({ type: 'promised', votes });
    },
  );

  it('never votes if a peer has recorded a different journal identity for this member', () => {
    const member = new Member(bootstrapRecords(false));
    const prepare: MultiPaxosMessage = { type: 'prepare', ballot: ballot(1, 'b'), from: 1 };
    expect(member.receive('b', prepare).messages).toEqual([]);
    member.receive('b', { type: 'introductionReply', identity: 'mine', known: 'mine' });
    expect(member.receive('b', prepare).messages).toEqual([]);
    member.receive('c', { type: 'introductionReply', identity: 'mine', known: 'lost' });
    expect(member.outputs.map(({ output }) => output)).toContainEqual({ type: 'denied', by: 'c' });
    expect(member.receive('b', prepare).messages).toEqual([]);
  });
});
