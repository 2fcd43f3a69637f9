import { describe, expect, it } from 'vitest';
import { paxosCommit } from '../../../../src/entries/transaction/commit.js';
import type { PaxosCommitMessage } from '../../../../src/services/transaction/paxos-commit/messages.js';
import {
  initialState,
  newTransaction,
  recordsOf,
  replay,
} from '../../../../src/services/transaction/paxos-commit/state.js';

const about = { transaction: 't', roles: { leader: 'l', participants: ['p'] } };

/** A function that tells an acceptor something, and returns the types of its answers. */
function acceptor(): (from: string, message: PaxosCommitMessage) => string[] {
  const protocol = paxosCommit({ acceptors: ['a', 'b', 'c'] });
  const machine = protocol.create('a', protocol.initialState('a'));
  return (from, message) => {
    machine.step({ type: 'message', from, message }, 0);
    return machine.take().messages.map((sent) => sent.message.type);
  };
}

describe('an acceptor', () => {
  it('answers a vote that comes again, as its first answer may be lost', () => {
    const tell = acceptor();
    const vote = { type: 'vote', ...about, vote: 'yes' } as const;
    expect([tell('p', vote), tell('p', vote)]).toEqual([['accepted'], ['accepted']]);
  });

  it('accepts only a proposal with one vote for each participant', () => {
    const tell = acceptor();
    const proposal = { type: 'propose', ...about, ballot: { round: 1, proposer: 'b' } } as const;
    expect(tell('b', { ...proposal, votes: ['yes', 'yes'] })).toEqual([]);
    expect(tell('b', { ...proposal, votes: ['yes'] })).toEqual(['accepted']);
  });
});

it('a checkpoint keeps what a participant did against the decision', () => {
  const [before, after] = [initialState('p'), initialState('p')];
  replay(before, { type: 'ended', ...about, decision: 'committed', heuristic: 'aborted' });
  for (const record of recordsOf(before)) replay(after, record);
  expect(after.transactions['t']?.heuristic).toBe('aborted');
});

it('older records behind a checkpoint take back neither a promise nor an end', () => {
  const state = initialState('p');
  replay(state, { type: 'ended', ...about, decision: 'committed', heuristic: null });
  replay(state, { type: 'voted', ...about, vote: 'yes' });
  for (const round of [3, 2]) {
    const ballot = { round, proposer: 'b' };
    replay(state, { type: 'accepted', ...about, promised: ballot, accepted: { ballot, votes: ['yes'] } });
  }
  expect(state.transactions['t']).toMatchObject({
    work: 'ended',
    promised: { round: 3 },
    accepted: { ballot: { round: 3 } },
  });
  expect(state.openCount).toBe(1);
});

it('a checkpoint has each promise, vote and remembered commit, and no transaction that was never written', () => {
  const state = initialState('p');
  const records = [
    { type: 'forgotten', transaction: 'over', isCommitted: true },
    { type: 'accepted', ...about, promised: { round: 3, proposer: 'b' }, accepted: { ballot: null, votes: ['yes'] } },
    { type: 'voted', ...about, vote: 'read-only' },
  ] as const;
  state.transactions['new'] = newTransaction('new', about.roles);
  for (const record of records) replay(state, record);
  expect([...recordsOf(state)]).toEqual(records);
});

it('there may be 15 acceptors at most, and each counts once', () => {
  expect(() => paxosCommit({ acceptors: [...'abcdefghijklmno'] })).not.toThrow();
  for (const ids of ['abcdefghijklmnopq', 'aab'])
    expect(() => paxosCommit({ acceptors: [...ids] })).toThrow('acceptors');
});
