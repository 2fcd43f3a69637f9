import { describe, expect, it } from 'vitest';
import { paxosCommit } from '../../../../src/entries/transaction/commit.ts';
import type { PaxosCommitMessage } from '../../../../src/services/transaction/paxos-commit/messages.ts';
import {
  initialState,
  newTransaction,
  recordsOf,
  replay,
} from '../../../../src/services/transaction/paxos-commit/state.ts';

const about = { transaction: 't', roles: { leader: 'l', participants: ['p'] } };

/** Creates an acceptor. The returned function delivers a message to it, and returns the types of its replies. */
function acceptor(): (from: string, message: PaxosCommitMessage) => string[] {
  const protocol = paxosCommit({ acceptors: ['a', 'b', 'c'] });
  const machine = protocol.create('a', protocol.initialState('a'));
  return (from, message) => {
    machine.step({ type: 'message', from, message }, 0);
    return machine.take().messages.map((sent) => sent.message.type);
  };
}

describe('an acceptor', () => {
  it('replies again to a duplicate vote, since the first reply may have been lost', () => {
    const deliver = acceptor();
    const vote = { type: 'vote', ...about, vote: 'yes' } as const;
    expect([deliver('p', vote), deliver('p', vote)]).toEqual([['accepted'], ['accepted']]);
  });

  it('accepts only a proposal with one vote for each participant', () => {
    const deliver = acceptor();
    const proposal = { type: 'propose', ...about, ballot: { round: 1, proposer: 'b' } } as const;
    expect(deliver('b', { ...proposal, votes: ['yes', 'yes'] })).toEqual([]);
    expect(deliver('b', { ...proposal, votes: ['yes'] })).toEqual(['accepted']);
  });
});

it("a checkpoint keeps a participant's heuristic outcome", () => {
  const [before, after] = [initialState('p'), initialState('p')];
  replay(before, { type: 'ended', ...about, decision: 'committed', heuristic: 'aborted' });
  for (const record of recordsOf(before)) replay(after, record);
  expect(after.transactions['t']?.heuristic).toBe('aborted');
});

it('replaying older records after a checkpoint reverts neither a promise nor an outcome', () => {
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

it('a checkpoint contains only the promises, votes and commits that were journaled', () => {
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

it('paxosCommit rejects more than 15 acceptors, and duplicate acceptors', () => {
  expect(() => paxosCommit({ acceptors: [...'abcdefghijklmno'] })).not.toThrow();
  for (const ids of ['abcdefghijklmnopq', 'aab'])
    expect(() => paxosCommit({ acceptors: [...ids] })).toThrow('acceptors');
});
