import { describe, expect, it } from 'vitest';
import {
  initialMultiPaxosState,
  replayMultiPaxos,
  replayMultiPaxosSnapshot,
  type Ballot,
  type MultiPaxosMessage,
  type MultiPaxosRecord,
} from '../../../../src/entries/paxos/core.js';
import { founding, Member, told } from './script.js';

const introduction: MultiPaxosMessage = { type: 'introduction', identity: 'theirs' };
const first: Ballot = { round: 1, proposer: 'b' };

describe('Multi-Paxos member receiving an introduction', () => {
  it("replies once the peer's journal identity is durable", () => {
    const { messages, state, records } = new Member().hears('b', introduction);
    expect(records.at(-1)).toEqual({ type: 'acquaintance', member: 'b', identity: 'theirs' });
    expect(messages).toMatchObject([{ message: { type: 'introductionReply' }, after: state.writeCount }]);
  });

  it('ignores introductions from non-members', () => {
    expect(new Member().hears('x', introduction).messages).toEqual([]);
  });
});

describe('initial Multi-Paxos member', () => {
  it('stops sending introductions once all peers know its journal', () => {
    const member = new Member(founding(false));
    for (const from of ['b', 'c']) member.hears(from, { type: 'introductionReply', identity: 'mine', known: 'mine' });
    expect(member.state.timers.introduction).toBe(Infinity);
  });
});

describe('Multi-Paxos member after a restart', () => {
  it('restores its ballots, identity and admission state from a checkpoint', () => {
    const entry = { type: 'command', index: 1, ballot: first, data: new Uint8Array(1) } as const;
    const before = new Member().hears('b', introduction);
    before.hears('b', { type: 'accept', ballot: first, entries: [entry], chosenIndex: 1, round: 1 }).stores();
    const [checkpoint] = told(before.does({ type: 'snapshot', index: 1 }), 'checkpoint');
    const after = initialMultiPaxosState({ id: 'a' });
    replayMultiPaxosSnapshot(after, checkpoint!.header);
    for (const record of checkpoint!.carry) replayMultiPaxos(after, record);
    const { promised, begun, identity, admitted, introduced, acquaintances } = before.state;
    expect(acquaintances).toEqual({ b: 'theirs' });
    expect(after).toMatchObject({ promised, begun, identity, admitted, introduced, acquaintances });
  });

  it('refuses ballots lower than the ballot of its last vote', () => {
    const ballot: Ballot = { round: 5, proposer: 'c' };
    const entry = { type: 'command', index: 1, ballot, data: new Uint8Array(1) } as const;
    const vote: MultiPaxosRecord = { type: 'vote', number: 1, ballot, entry, chosenIndex: 0 };
    const member = new Member([...founding(), vote]);
    member.hears('b', { type: 'accept', ballot: first, entries: [], chosenIndex: 0, round: 1 });
    expect(member.messages).toMatchObject([{ message: { type: 'refused', promised: ballot } }]);
  });
});

it('the leader of a cluster bootstrapped with one member stops when another leader contacts it', () => {
  const membership = { voters: [{ id: 'a', address: null }], learners: [] };
  const member = new Member([{ type: 'founding', membership, identity: 'mine', admitted: true }]).campaign().stores();
  member.hears('b', { type: 'accept', ballot: first, entries: [], chosenIndex: 0, round: 1 });
  expect(told(member, 'denied')).toEqual([{ type: 'denied', by: 'b' }]);
  expect(member.state).toMatchObject({ role: 'follower', admitted: false });
});

it('a leader left alone by a membership change follows a later leader', () => {
  const data = { voters: [{ id: 'a', address: null }], learners: [] };
  const entries = [{ type: 'membership', index: 1, ballot: first, data }] as const;
  const accept = { type: 'accept', ballot: first, entries, chosenIndex: 1, round: 1 } as const;
  const member = new Member().hears('b', accept).stores().campaign().stores();
  expect(member.state.role).toBe('leader');
  member.hears('b', { ...accept, ballot: { round: 9, proposer: 'b' } });
  expect(member.state).toMatchObject({ leader: 'b', admitted: true });
});

it('a checkpoint does not mark an unfinished introduction as complete', () => {
  const entries = [{ type: 'noop', index: 1, ballot: first, data: null }] as const;
  const member = new Member(founding().slice(0, 1));
  member.hears('b', { type: 'accept', ballot: first, entries, chosenIndex: 1, round: 1 }).stores();
  const [checkpoint] = told(member.does({ type: 'snapshot', index: 1 }), 'checkpoint');
  expect(checkpoint!.carry.map(({ type }) => type)).toEqual(['ballots', 'founding']);
});

describe('Multi-Paxos member', () => {
  it('is not denied admission by a non-member that reports a different journal identity', () => {
    const reply = { type: 'introductionReply', identity: 'mine', known: 'another' } as const;
    expect(told(new Member(founding(false)).hears('z', reply), 'denied')).toEqual([]);
    expect(told(new Member(founding(false)).hears('b', reply), 'denied')).toHaveLength(1);
  });
});
