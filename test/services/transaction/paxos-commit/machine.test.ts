import { describe, expect, it } from 'vitest';
import { Cluster, type Envelope } from './cluster.ts';

const NODES = ['a', 'b', 'c'];
const OPTIONS = { acceptors: NODES, retryMs: 100, prepareTimeoutMs: 1000, leaderTimeoutMs: 400 };

function clusterOf(
  nodes: readonly string[] = NODES,
  options: Partial<typeof OPTIONS> & { maxTransactions?: number } = {},
): Cluster {
  return new Cluster(nodes, { ...OPTIONS, ...options });
}

const allBut =
  (...types: readonly string[]) =>
  ({ message }: Envelope): boolean =>
    !types.includes(message.type);

const openIn = (cluster: Cluster, ...ids: readonly string[]): number[] => ids.map((id) => cluster.state(id).openCount);

describe('a Paxos Commit transaction', () => {
  it('commits when all vote yes, and is then removed from every node', () => {
    const cluster = clusterOf();
    cluster.commit('a', NODES);
    cluster.settle();
    expect(cluster.decided).toEqual(['committed']);
    expect(cluster.ends).toEqual({ a: 'committed', b: 'committed', c: 'committed' });
    expect(openIn(cluster, ...NODES)).toEqual([0, 0, 0]);
  });

  it('aborts without a write as soon as a participant votes no', () => {
    const cluster = clusterOf();
    cluster.votes.b = 'no';
    cluster.commit('a', ['b']);
    cluster.settle();
    expect(cluster.decided).toEqual(['aborted']);
    expect(NODES.flatMap((id) => cluster.records(id))).toEqual([]);
  });

  it('does not send the decision to a read-only participant', () => {
    const cluster = clusterOf();
    cluster.votes.b = 'read-only';
    cluster.commit('a', NODES);
    cluster.settle();
    expect(cluster.ends).toEqual({ a: 'committed', c: 'committed' });
    expect(openIn(cluster, ...NODES)).toEqual([0, 0, 0]);
  });

  it('aborts when a participant does not vote in time', () => {
    const cluster = clusterOf();
    cluster.votes.b = null;
    cluster.commit('a', NODES);
    cluster.advance(900);
    expect(cluster.decided).toEqual([]);
    cluster.advance(200);
    expect(cluster.decided).toEqual(['aborted']);
    expect(cluster.ends).toMatchObject({ a: 'aborted', c: 'aborted' });
  });

  it('commits when a participant goes silent after an acceptor has stored its vote', () => {
    const cluster = clusterOf();
    cluster.commit('a', ['b', 'c']);
    cluster.settle(allBut('accepted'));
    cluster.stop('c');
    cluster.advance(1500, ({ message }) => message.type !== 'accepted' || message.ballot !== null);
    expect(cluster.decided).toEqual(['committed']);
  });

  it('a participant completes the commit when the leader has crashed', () => {
    const cluster = clusterOf();
    cluster.commit('a', ['b', 'c']);
    cluster.settle(allBut('accepted'));
    cluster.stop('a');
    cluster.advance(1500);
    expect(cluster.ends).toEqual({ b: 'committed', c: 'committed' });
  });

  it('a participant aborts when the leader has crashed and another participant has not voted', () => {
    const cluster = clusterOf();
    cluster.votes.c = null;
    cluster.commit('a', ['b', 'c']);
    cluster.settle();
    cluster.stop('a');
    cluster.advance(1500);
    expect(cluster.ends).toEqual({ b: 'aborted', c: 'aborted' });
  });

  it('commits without waiting for an acceptor that is known to be down', () => {
    const cluster = clusterOf(['a', 'b', 'c']);
    cluster.stop('b');
    cluster.peer('a', 'b', false);
    cluster.commit('a', ['a', 'c']);
    cluster.settle();
    expect(cluster.decided).toEqual(['committed']);
  });

  it('falls back to the other acceptors when an acceptor does not respond', () => {
    const cluster = clusterOf();
    cluster.stop('b');
    cluster.commit('a', ['a']);
    cluster.settle();
    expect(cluster.decided).toEqual([]);
    cluster.advance(100);
    expect(cluster.decided).toEqual(['committed']);
  });

  it('blocks while a majority of the acceptors is down, and finishes once a majority is up', () => {
    const cluster = clusterOf(['a', 'b', 'c', 'p']);
    cluster.stop('b');
    cluster.stop('c');
    cluster.commit('a', ['a', 'p']);
    cluster.advance(10_000);
    expect(cluster.decided).toEqual([]);
    cluster.start('b');
    cluster.advance(10_000);
    expect(cluster.decided).toHaveLength(1);
    expect(cluster.ends).toEqual({ a: cluster.decided[0], p: cluster.decided[0] });
  });

  it('stays open until a participant that was down has applied the decision', () => {
    const cluster = clusterOf(['a', 'b', 'c', 'p']);
    cluster.commit('a', ['a', 'p']);
    cluster.settle(allBut('end'));
    const records = cluster.records('p');
    cluster.stop('p');
    cluster.advance(5000);
    expect(openIn(cluster, 'a', 'b')).toEqual([1, 1]);
    cluster.start('p', records);
    cluster.advance(5000);
    expect(cluster.ends).toEqual({ a: 'committed', p: 'committed' });
    expect(openIn(cluster, 'a', 'b', 'c', 'p')).toEqual([0, 0, 0, 0]);
  });
});

describe('a caller that retries a commit', () => {
  it('gets the same decision after the transaction has finished', () => {
    const cluster = clusterOf();
    cluster.commit('a', ['b']);
    cluster.settle();
    cluster.commit('a', ['b']);
    expect(cluster.decided).toEqual(['committed', 'committed']);
  });

  it.each([
    ['a participant', ['a', 'b']],
    ['not a participant', ['b']],
  ])('gets the same decision after a crash of its node, which is %s', (_, participants) => {
    const cluster = clusterOf(['a', 'b', 'c', 'd'], { acceptors: ['b', 'c', 'd'] });
    cluster.commit('a', participants);
    cluster.settle();
    cluster.start('a');
    cluster.commit('a', participants);
    expect(cluster.decided).toEqual(['committed', 'committed']);
  });

  it('gets the same decision after a crash during which another node took over', () => {
    const cluster = clusterOf();
    cluster.commit('a', ['b']);
    cluster.settle(allBut('accepted'));
    cluster.start('a');
    cluster.advance(1500);
    expect(cluster.ends).toEqual({ b: 'committed' });
    expect(openIn(cluster, ...NODES)).toEqual([0, 0, 0]);
    cluster.commit('a', ['b']);
    expect(cluster.decided).toEqual(['committed']);
  });
});

describe('a participant', () => {
  it('aborts prepared work for which it never voted', () => {
    const cluster = clusterOf();
    cluster.command('a', { type: 'found', transaction: 't' });
    expect(cluster.ends).toEqual({ a: 'aborted' });
    expect(openIn(cluster, 'a')).toEqual([0]);
  });

  it('keeps its prepared work after a restart if it has voted', () => {
    const cluster = clusterOf();
    cluster.commit('b', ['a']);
    cluster.round();
    cluster.start('a');
    cluster.command('a', { type: 'found', transaction: 't' });
    expect(cluster.ends).toEqual({});
    cluster.advance(1500);
    expect(cluster.ends).toEqual({ a: 'committed' });
  });

  it('a heuristic outcome is reported on the node that started the transaction', () => {
    const cluster = clusterOf();
    cluster.heuristics.b = 'aborted';
    cluster.commit('a', ['a', 'b']);
    cluster.settle();
    const report = { transaction: 't', participant: 'b', decision: 'committed', outcome: 'aborted' };
    expect(cluster.reports).toEqual([report]);
  });
});

describe('a node that has reached maxTransactions', () => {
  it('refuses to start another transaction', () => {
    const cluster = clusterOf(NODES, { maxTransactions: 1 });
    cluster.commit('a', ['b'], 't1');
    cluster.commit('a', ['b'], 't2');
    expect(cluster.refused).toEqual([1]);
    cluster.settle();
    cluster.commit('a', ['b'], 't2');
    cluster.settle();
    expect(cluster.decided).toEqual(['committed', 'committed']);
  });

  it('ignores new transactions from other nodes', () => {
    const cluster = clusterOf(NODES, { maxTransactions: 1 });
    cluster.votes.b = null;
    cluster.commit('a', ['b'], 't1');
    cluster.round();
    cluster.commit('c', ['b'], 't2');
    cluster.round();
    expect(Object.keys(cluster.state('b').transactions)).toEqual(['t1']);
    expect(cluster.sent).toEqual([]);
  });
});

it('a node that took over keeps the transaction open until the original leader knows the decision', () => {
  const cluster = clusterOf();
  cluster.commit('a', ['b']);
  cluster.settle(allBut('accepted'));
  cluster.stop('a');
  cluster.advance(1500);
  expect([cluster.ends, openIn(cluster, 'b')]).toEqual([{ b: 'committed' }, [1]]);
});
