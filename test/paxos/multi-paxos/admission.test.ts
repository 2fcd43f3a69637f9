import { describe, expect, it } from 'vitest';
import {
  initialMultiPaxosState,
  replayMultiPaxos,
  replayMultiPaxosSnapshot,
  type Ballot,
  type MultiPaxosMessage,
  type MultiPaxosRecord,
} from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, Member, outputsOfType } from './script.ts';

const introduction: MultiPaxosMessage = { type: 'introduction', identity: 'theirs' };
const first: Ballot = { round: 1, proposer: 'b' };

describe('Multi-Paxos member receiving an introduction', () => {
  it("replies once the peer's journal identity is durable", () => {
    const { messages, state, records } = new Member().receive('b', introduction);
    expect(records.at(-1)).toEqual({ type: 'acquaintance', member: 'b', identity: 'theirs' });
    expect(messages).toMatchObject([{ message: { type: 'introductionReply' }, after: state.writeCount }]);
  });

  it('ignores introductions from non-members', () => {
    expect(new Member().receive('x', introduction).messages).toEqual([]);
  });
});

describe('initial Multi-Paxos member', () => {
  it('stops sending introductions once all peers know its journal', () => {
    const member = new Member(bootstrapRecords(false));
    for (const from of ['b', 'c']) member.receive(from, { type: 'introductionReply', identity: 'mine', known: 'mine' });
    expect(member.state.timers.introduction).toBe(Infinity);
  });
});

describe('Multi-Paxos member after a restart', () => {
  it('restores its ballots, identity and admission state from a checkpoint', () => {
    const entry = { type: 'command', index: 1, ballot: first, data: new Uint8Array(1) } as const;
    const before = new Member().receive('b', introduction);
    before.receive('b', { type: 'accept', ballot: first, entries: [entry], chosenIndex: 1, round: 1 }).flush();
    const [checkpoint] = outputsOfType(before.command({ type: 'snapshot', index: 1 }), 'checkpoint');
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
    const member = new Member([...bootstrapRecords(), vote]);
    member.receive('b', { type: 'accept', ballot: first, entries: [], chosenIndex: 0, round: 1 });
    expect(member.messages).toMatchObject([{ message: { type: 'refused', promised: ballot } }]);
  });
});

it('the leader of a cluster bootstrapped with one member stops when another leader contacts it', () => {
  const membership = { voters: [{ id: 'a', address: null }], learners: [] };
  const member = new Member([{ type: 'founding', membership, identity: 'mine', admitted: true }]).campaign().flush();
  member.receive('b', { type: 'accept', ballot: first, entries: [], chosenIndex: 0, round: 1 });
  expect(outputsOfType(member, 'denied')).toEqual([{ type: 'denied', by: 'b' }]);
  expect(member.state).toMatchObject({ role: 'follower', admitted: false });
});

it('a leader that became the only voter through a membership change yields to a higher ballot', () => {
  const data = { voters: [{ id: 'a', address: null }], learners: [] };
  const entries = [{ type: 'membership', index: 1, ballot: first, data }] as const;
  const accept = { type: 'accept', ballot: first, entries, chosenIndex: 1, round: 1 } as const;
  const member = new Member().receive('b', accept).flush().campaign().flush();
  expect(member.state.role).toBe('leader');
  member.receive('b', { ...accept, ballot: { round: 9, proposer: 'b' } });
  expect(member.state).toMatchObject({ leader: 'b', admitted: true });
});

it('a checkpoint omits the `introduced` record until the member has introduced itself to its peers', () => {
  const entries = [{ type: 'noop', index: 1, ballot: first, data: null }] as const;
  const member = new Member(bootstrapRecords().slice(0, 1));
  member.receive('b', { type: 'accept', ballot: first, entries, chosenIndex: 1, round: 1 }).flush();
  const [checkpoint] = outputsOfType(member.command({ type: 'snapshot', index: 1 }), 'checkpoint');
  expect(checkpoint!.carry.map(({ type }) => type)).toEqual(['ballots', 'founding']);
});

describe('Multi-Paxos member', () => {
  it('is not denied admission by a non-member that reports a different journal identity', () => {
    const reply = { type: 'introductionReply', identity: 'mine', known: 'another' } as const;
    expect(outputsOfType(new Member(bootstrapRecords(false)).receive('z', reply), 'denied')).toEqual([]);
    expect(outputsOfType(new Member(bootstrapRecords(false)).receive('b', reply), 'denied')).toHaveLength(1);
  });
});
