import { expect, it } from 'vitest';
import { Cluster } from './cluster.ts';

const NODES = ['a', 'b', 'c'];

it('the acceptors keep the votes until a read-only voter has the decision, since it could take over', () => {
  const cluster = new Cluster([...NODES, 'reader'], { acceptors: NODES, retryMs: 100 });
  const isKnownAt = (id: string): boolean => 't' in cluster.state(id).transactions;
  cluster.votes['reader'] = 'read-only';
  cluster.commit('a', ['b', 'reader']);
  cluster.settle(({ to }) => to !== 'reader' || cluster.decided.length === 0);
  expect(cluster.decided).toEqual(['committed']);
  expect(NODES.filter(isKnownAt).length).toBeGreaterThanOrEqual(2);
  cluster.advance(1000);
  expect([...NODES, 'reader'].filter(isKnownAt)).toEqual([]);
});

it('a read-only voter that has acknowledged the commit still knows it after a restart', () => {
  const cluster = new Cluster([...NODES, 'reader'], { acceptors: NODES, retryMs: 100 });
  cluster.votes['reader'] = 'read-only';
  cluster.commit('a', ['b', 'reader']);
  cluster.settle(({ to, message }) => to !== 'reader' || message.type !== 'forget');
  expect('t' in cluster.state('a').transactions).toBe(false);
  cluster.start('reader');
  expect(cluster.state('reader').transactions['t']?.decision).toBe('committed');
});
