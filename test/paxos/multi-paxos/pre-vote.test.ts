import { expect, it } from 'vitest';
import { parseMultiPaxosMessage } from '../../../src/entries/paxos/core.ts';
import { Member } from './script.ts';

const prepare = (proposer: string, round = 2) => ({ type: 'prepare', ballot: { round, proposer }, from: 1 }) as const;
const request = (proposer: string) => ({ ...prepare(proposer), preVote: 'request' }) as const;
const granted = (proposer: string, round = 2) => ({ ...prepare(proposer, round), preVote: 'granted' }) as const;
const sent = ({ messages }: Member) => messages.map(({ message }) => message);
const afterLostElection = () => new Member().campaign().campaign();

it('a candidate that lost an election asks for promises only once a quorum has granted its pre-vote', () => {
  const member = afterLostElection();
  expect(sent(member)).toEqual([request('a'), request('a')]);
  expect(sent(member.receive('b', granted('a', 1)))).toEqual([]);
  expect(sent(member.receive('b', granted('a')))).toEqual([prepare('a'), prepare('a')]);
});

it('a candidate that won the pre-vote still counts a promise after three election timeouts', () => {
  const member = afterLostElection();
  const { election } = member.state.timers;
  member.receive('b', granted('a')).at(election + 2000);
  expect(member.receive('b', { ...prepare('a'), type: 'promised', votes: [], next: null }).state.role).toBe('leader');
});

it('a candidate leads when a quorum answers its pre-vote with promises', () => {
  const member = afterLostElection().receive('b', { ...prepare('a'), type: 'promised', votes: [], next: null });
  expect(member.state.role).toBe('leader');
});

it('an acceptor grants a pre-vote without changing its promise or its timers', () => {
  const member = new Member().at(500).receive('b', request('b'));
  expect(sent(member)).toEqual([granted('b')]);
  expect(member.state).toEqual(new Member().state);
});

it('an acceptor grants no pre-vote until the election in progress has timed out', () => {
  const member = new Member().receive('c', prepare('c', 1));
  expect(sent(member.receive('b', request('b')))).toEqual([]);
  expect(sent(member.campaign().receive('b', request('b')))).toEqual([granted('b')]);
});

it('`parseMultiPaxosMessage` keeps only a valid `preVote`', () => {
  const messages = [request('a'), granted('a'), { ...prepare('a'), preVote: 1 }];
  expect(messages.map(parseMultiPaxosMessage)).toEqual([request('a'), granted('a'), prepare('a')]);
});

it('a candidate yields to a lower ballot only during its pre-vote', () => {
  const members = [afterLostElection(), afterLostElection().receive('b', granted('a'))];
  expect(members.map((member) => member.receive('b', prepare('b', 1)).state.role)).toEqual(['follower', 'candidate']);
});

function oneOfFive(): Member {
  const voters = ['a', 'b', 'c', 'd', 'e'].map((id) => ({ id, address: null }));
  const membership = { voters, learners: [] };
  return new Member([{ type: 'founding', membership, identity: 'mine', admitted: true }, { type: 'introduced' }]);
}

it('a candidate among five voters needs the pre-votes of two others', () => {
  const member = oneOfFive().campaign().campaign();
  expect(['b', 'b', 'x', 'c'].map((id) => sent(member.receive(id, granted('a'))).length)).toEqual([0, 0, 0, 4]);
});

it('a candidate waits longer for the next page of votes only once a quorum has answered', () => {
  const member = oneOfFive().campaign();
  const { election } = member.state.timers;
  const waitsLonger = ['b', 'c'].map((id) => {
    member.receive(id, { ...prepare('a', 1), type: 'promised', votes: [], next: 2 });
    expect(sent(member)).toEqual([{ ...prepare('a', 1), from: 2 }]);
    return member.state.timers.election > election + 2000;
  });
  expect(waitsLonger).toEqual([false, true]);
});
