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

describe('a member of Multi-Paxos to which another one introduces its journal', () => {
  it('answers once it is durable which one it knows', () => {
    const { messages, state, records } = new Member().hears('b', introduction);
    expect(records.at(-1)).toEqual({ type: 'acquaintance', member: 'b', identity: 'theirs' });
    expect(messages).toMatchObject([{ message: { type: 'introductionReply' }, after: state.writeCount }]);
  });

  it('hears no strangers', () => {
    expect(new Member().hears('x', introduction).messages).toEqual([]);
  });
});

describe('a founding member of Multi-Paxos', () => {
  it('introduces itself no more once all know its journal', () => {
    const member = new Member(founding(false));
    for (const from of ['b', 'c']) member.hears(from, { type: 'introductionReply', identity: 'mine', known: 'mine' });
    expect(member.state.timers.introduction).toBe(Infinity);
  });
});

describe('after a restart a member of Multi-Paxos', () => {
  it('knows from its checkpoint what else it had written', () => {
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

  it('accepts nothing below the ballot in which it has accepted', () => {
    const ballot: Ballot = { round: 5, proposer: 'c' };
    const entry = { type: 'command', index: 1, ballot, data: new Uint8Array(1) } as const;
    const vote: MultiPaxosRecord = { type: 'vote', number: 1, ballot, entry, chosenIndex: 0 };
    const member = new Member([...founding(), vote]);
    member.hears('b', { type: 'accept', ballot: first, entries: [], chosenIndex: 0, round: 1 });
    expect(member.messages).toMatchObject([{ message: { type: 'refused', promised: ballot } }]);
  });
});

it('a founder that has always led alone stops when it hears of another leader', () => {
  const membership = { voters: [{ id: 'a', address: null }], learners: [] };
  const member = new Member([{ type: 'founding', membership, identity: 'mine', admitted: true }]).campaign().stores();
  member.hears('b', { type: 'accept', ballot: first, entries: [], chosenIndex: 0, round: 1 });
  expect(told(member, 'denied')).toEqual([{ type: 'denied', by: 'b' }]);
  expect(member.state).toMatchObject({ role: 'follower', admitted: false });
});

it('a leader that is alone after a change of members follows a later leader', () => {
  const data = { voters: [{ id: 'a', address: null }], learners: [] };
  const entries = [{ type: 'membership', index: 1, ballot: first, data }] as const;
  const accept = { type: 'accept', ballot: first, entries, chosenIndex: 1, round: 1 } as const;
  const member = new Member().hears('b', accept).stores().campaign().stores();
  expect(member.state.role).toBe('leader');
  member.hears('b', { ...accept, ballot: { round: 9, proposer: 'b' } });
  expect(member.state).toMatchObject({ leader: 'b', admitted: true });
});

it('a checkpoint does not end an introduction that is under way', () => {
  const entries = [{ type: 'noop', index: 1, ballot: first, data: null }] as const;
  const member = new Member(founding().slice(0, 1));
  member.hears('b', { type: 'accept', ballot: first, entries, chosenIndex: 1, round: 1 }).stores();
  const [checkpoint] = told(member.does({ type: 'snapshot', index: 1 }), 'checkpoint');
  expect(checkpoint!.carry.map(({ type }) => type)).toEqual(['ballots', 'founding']);
});

describe('a member of Multi-Paxos', () => {
  it('is not shut out by a stranger that claims to know another journal', () => {
    const reply = { type: 'introductionReply', identity: 'mine', known: 'another' } as const;
    expect(told(new Member(founding(false)).hears('z', reply), 'denied')).toEqual([]);
    expect(told(new Member(founding(false)).hears('b', reply), 'denied')).toHaveLength(1);
  });
});
