import { describe, expect, it, vi } from 'vitest';
import type { Ballot } from '../../../../src/entries/paxos/core.ts';
import { votesToPropose } from '../../../../src/services/transaction/paxos-commit/leader.ts';
import type { PaxosCommitMessage } from '../../../../src/services/transaction/paxos-commit/messages.ts';
import { Cluster } from './cluster.ts';

const NODES = ['a', 'b', 'c'];
const roles = { leader: 'b', participants: ['b', 'c'] };
const transaction = 't';

function ballot(round: number, proposer: string): Ballot {
  return { round, proposer };
}

/** A cluster with only node `a`. The test acts as the other nodes. */
function singleNode(): Cluster {
  return new Cluster(['a'], { acceptors: NODES, retryMs: 100, prepareTimeoutMs: 100, leaderTimeoutMs: 100 });
}

/** Returns and clears the messages that node `a` has sent. */
function takeSent(cluster: Cluster): PaxosCommitMessage[] {
  const messages = cluster.sent.map(({ message }) => message);
  cluster.sent = [];
  return messages;
}

describe('an acceptor', () => {
  const begin = { type: 'begin', transaction, roles, ballot: ballot(2, 'b') } as const;
  const propose = { type: 'propose', transaction, roles, ballot: ballot(2, 'b'), votes: ['yes', 'yes'] } as const;

  it('sends one reply for all participants once it has all their votes', () => {
    const cluster = singleNode();
    cluster.receive('b', 'a', { type: 'vote', transaction, roles, vote: 'yes' });
    expect(takeSent(cluster)).toEqual([]);
    cluster.receive('c', 'a', { type: 'vote', transaction, roles, vote: 'read-only' });
    expect(takeSent(cluster)).toEqual([{ type: 'accepted', transaction, ballot: null, votes: ['yes', 'read-only'] }]);
    expect(cluster.records('a')).toHaveLength(1);
  });

  it('ignores votes once it has promised a ballot', () => {
    const cluster = singleNode();
    cluster.receive('b', 'a', { type: 'vote', transaction, roles, vote: 'yes' });
    cluster.receive('b', 'a', begin);
    takeSent(cluster);
    cluster.receive('c', 'a', { type: 'vote', transaction, roles, vote: 'yes' });
    expect(takeSent(cluster)).toEqual([]);
    expect(cluster.state('a').transactions.t!.accepted.votes).toEqual(['yes', null]);
  });

  it('treats accepting a proposal as a promise, and rejects lower ballots afterwards', () => {
    const cluster = singleNode();
    cluster.receive('b', 'a', propose);
    expect(takeSent(cluster)).toMatchObject([{ type: 'accepted', ballot: ballot(2, 'b') }]);
    cluster.receive('c', 'a', { ...begin, ballot: ballot(1, 'c') });
    expect(takeSent(cluster)).toMatchObject([{ type: 'refused', promised: ballot(2, 'b') }]);
    cluster.receive('c', 'a', { ...propose, ballot: ballot(1, 'c') });
    expect(takeSent(cluster)).toMatchObject([{ type: 'refused', promised: ballot(2, 'b') }]);
  });

  it('reports its accepted ballot in a promise, even after a restart', () => {
    const cluster = singleNode();
    cluster.receive('b', 'a', propose);
    cluster.receive('c', 'a', { ...begin, ballot: ballot(3, 'c') });
    cluster.start('a');
    takeSent(cluster);
    cluster.receive('b', 'a', { ...begin, ballot: ballot(4, 'b') });
    const accepted = { ballot: ballot(2, 'b'), votes: ['yes', 'yes'] };
    expect(takeSent(cluster)).toMatchObject([{ type: 'promise', ballot: ballot(4, 'b'), accepted }]);
  });

  it.each<PaxosCommitMessage>([begin, propose])('replies to $type only once its state is durable', (message) => {
    const cluster = singleNode();
    cluster.receive('b', 'a', message);
    expect(cluster.sent.map(({ after }) => after)).toEqual([1]);
  });
});

describe('a leader', () => {
  /** Sets up node `a` as the leader of a ballot for its own transaction, with `b` as the participant. */
  function leading(): { readonly cluster: Cluster; readonly first: Ballot } {
    const cluster = singleNode();
    cluster.commit('a', ['b']);
    takeSent(cluster);
    cluster.wake('a');
    const [begun] = takeSent(cluster);
    return { cluster, first: (begun as PaxosCommitMessage & { type: 'begin' }).ballot };
  }

  const nothing = { ballot: null, votes: [null] };

  it('never reuses a ballot after a restart', () => {
    const { cluster, first } = leading();
    cluster.start('a');
    cluster.wake('a');
    const [begun] = takeSent(cluster);
    expect(begun).toMatchObject({ type: 'begin', ballot: { round: first.round + 1 } });
  });

  it('announces a ballot only once it is durable', () => {
    const cluster = singleNode();
    cluster.commit('a', ['b']);
    takeSent(cluster);
    cluster.wake('a');
    expect(cluster.sent.map(({ message, after }) => [message.type, after])).toEqual([
      ['begin', 1],
      ['begin', 1],
    ]);
  });

  it('ignores a promise for a different ballot', () => {
    const { cluster, first } = leading();
    const other = ballot(first.round + 1, 'a');
    cluster.receive('b', 'a', { type: 'promise', transaction, ballot: other, accepted: nothing });
    expect(takeSent(cluster)).toEqual([]);
    cluster.receive('b', 'a', { type: 'promise', transaction, ballot: first, accepted: nothing });
    expect(takeSent(cluster)).toMatchObject([{ type: 'propose' }, { type: 'propose' }]);
  });

  it('ignores a reply with the wrong number of votes', () => {
    const { cluster, first } = leading();
    const wrong = { ballot: first, votes: ['yes', 'yes'] } as const;
    cluster.receive('b', 'a', { type: 'promise', transaction, ballot: first, accepted: wrong });
    for (const from of 'bc') cluster.receive(from, 'a', { type: 'accepted', transaction, ...wrong });
    expect([takeSent(cluster), cluster.decided]).toEqual([[], []]);
  });

  it('starts its next ballot above the ballot reported in a rejection', () => {
    const { cluster, first } = leading();
    cluster.receive('b', 'a', { type: 'refused', transaction, ballot: first, promised: ballot(7, 'c') });
    cluster.wake('a');
    expect(takeSent(cluster)[0]).toMatchObject({ type: 'begin', ballot: ballot(8, 'a') });
  });

  it('does not combine acceptances from different ballots', () => {
    const cluster = new Cluster(['a'], { acceptors: ['b', 'c', 'd'], retryMs: 100, prepareTimeoutMs: 100 });
    cluster.commit('a', ['b']);
    cluster.receive('b', 'a', { type: 'accepted', transaction, ballot: null, votes: ['yes'] });
    takeSent(cluster);
    cluster.wake('a');
    cluster.receive('c', 'a', { type: 'accepted', transaction, ballot: null, votes: ['yes'] });
    expect(cluster.decided).toEqual([]);
  });

  it('counts each acceptor once, and ignores non-acceptors', () => {
    const cluster = new Cluster(['a'], { acceptors: ['b', 'c', 'd'] });
    cluster.commit('a', ['b']);
    for (const from of ['b', 'b', 'x']) {
      cluster.receive(from, 'a', { type: 'accepted', transaction, ballot: null, votes: ['yes'] });
    }
    expect(cluster.decided).toEqual([]);
    cluster.receive('d', 'a', { type: 'accepted', transaction, ballot: null, votes: ['yes'] });
    expect(cluster.decided).toEqual(['committed']);
  });

  it('proposes the votes of the highest ballot that was accepted', () => {
    const old = { ballot: ballot(1, 'a'), votes: ['no', 'no'] } as const;
    const recent = { ballot: ballot(2, 'b'), votes: ['yes', 'yes'] } as const;
    expect(votesToPropose([old, recent, { ballot: null, votes: [null, null] }])).toEqual(['yes', 'yes']);
  });

  it('merges the votes that acceptors received directly, and treats a missing vote as no', () => {
    const promises = [
      { ballot: null, votes: ['yes', null, null] },
      { ballot: null, votes: [null, 'read-only', null] },
    ] as const;
    expect(votesToPropose(promises)).toEqual(['yes', 'read-only', 'no']);
  });
});

it('a node acknowledges a forgotten transaction only once its writes are durable', () => {
  const cluster = new Cluster(NODES, { acceptors: NODES });
  cluster.commit('a', ['b']);
  cluster.settle();
  const written = cluster.records('a').length;
  const end = { type: 'end', transaction, roles: { leader: 'a', participants: ['b'] }, decision: 'committed' } as const;
  cluster.receive('b', 'a', end);
  expect(cluster.sent).toMatchObject([{ message: { type: 'ended' }, after: written }]);
});

it('a participant sends its vote only once it is durable', () => {
  const cluster = singleNode();
  cluster.receive('b', 'a', {
    type: 'prepare',
    transaction,
    roles: { leader: 'b', participants: ['a'] },
    acceptors: ['c'],
  });
  expect(cluster.sent).toMatchObject([{ to: 'c', message: { type: 'vote', vote: 'yes' }, after: 1 }]);
});

it('a participant repeats its original vote when asked again after a restart', () => {
  const cluster = singleNode();
  const prepare = {
    type: 'prepare',
    transaction,
    roles: { leader: 'b', participants: ['a'] },
    acceptors: ['c'],
  } as const;
  cluster.receive('b', 'a', prepare);
  cluster.start('a');
  takeSent(cluster);
  cluster.votes.a = 'no';
  cluster.receive('b', 'a', prepare);
  expect(takeSent(cluster)).toMatchObject([{ type: 'vote', vote: 'yes' }]);
});

it('votes for transactions with the same id but different participants are not combined', () => {
  const cluster = singleNode();
  cluster.receive('b', 'a', { type: 'vote', transaction, roles, vote: 'yes' });
  const other = { leader: 'c', participants: ['a', 'c'] };
  cluster.receive('c', 'a', { type: 'vote', transaction, roles: other, vote: 'yes' });
  expect(takeSent(cluster)).toEqual([]);
});

it.each<PaxosCommitMessage>([
  { type: 'begin', transaction, roles, ballot: ballot(1, 'b') },
  { type: 'prepare', transaction, roles, acceptors: ['b'] },
])('a node that is neither acceptor nor participant ignores $type', (message) => {
  const cluster = new Cluster(['a'], { acceptors: ['b'] });
  cluster.receive('b', 'a', message);
  expect([takeSent(cluster), cluster.state('a').openCount]).toEqual([[], 0]);
});

it('a participant ignores an `end` message with the same transaction id but different participants', () => {
  const cluster = singleNode();
  const about = (...participants: string[]) => ({ transaction, roles: { leader: 'b', participants } });
  cluster.receive('b', 'a', { type: 'prepare', ...about('a'), acceptors: ['c'] });
  cluster.receive('b', 'a', { type: 'end', ...about('a', 'c'), decision: 'aborted' });
  expect(cluster.ends).toEqual({});
});

it('a prepared participant ignores an `ended` command that precedes the decision', () => {
  const cluster = singleNode();
  cluster.receive('b', 'a', {
    type: 'prepare',
    transaction,
    roles: { leader: 'b', participants: ['a'] },
    acceptors: ['c'],
  });
  cluster.command('a', { type: 'ended', transaction, heuristic: null });
  expect(cluster.records('a')).toMatchObject([{ type: 'voted' }]);
});

it('a leader that lost its transaction in a crash stores the commit that another node reports', () => {
  const cluster = singleNode();
  cluster.receive('b', 'a', { type: 'end', transaction, roles: { ...roles, leader: 'a' }, decision: 'committed' });
  cluster.start('a');
  cluster.commit('a', roles.participants);
  expect(cluster.decided).toEqual(['committed']);
});

it.each([
  ['before', true],
  ['after', false],
])('a participant that finishes preparing just %s it learns of an abort votes: %s', (when, hasVoted) => {
  const cluster = new Cluster(NODES, { acceptors: NODES });
  Object.assign(cluster.votes, { b: null, c: null });
  const command = cluster.command.bind(cluster);
  // No rollback ends, so the participant still knows the transaction when its vote arrives.
  vi.spyOn(cluster, 'command').mockImplementation((id, next) => void (next.type === 'ended' || command(id, next)));
  cluster.commit('a', ['b', 'c']);
  cluster.settle();
  for (const id of when === 'before' ? 'bc' : 'cb') {
    cluster.command(id, { type: 'voted', transaction, vote: id === 'b' ? 'yes' : 'no' });
    cluster.settle();
  }
  expect(cluster.state('b').transactions.t).toMatchObject({ decision: 'aborted', work: 'ending' });
  expect(cluster.records('b').some(({ type }) => type === 'voted')).toBe(hasVoted);
});
