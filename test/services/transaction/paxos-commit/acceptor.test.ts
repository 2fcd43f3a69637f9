import { describe, expect, it } from 'vitest';
import { paxosCommit } from '../../../../src/entries/transaction/commit.js';
import type { PaxosCommitMessage } from '../../../../src/services/transaction/paxos-commit/messages.js';
import { initialState, recordsOf, replay } from '../../../../src/services/transaction/paxos-commit/state.js';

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
