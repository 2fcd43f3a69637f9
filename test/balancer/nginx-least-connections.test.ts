import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { NginxLeastConnections } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { balancerSuite, events, play } from './balancer-suite.ts';
import { leastBy, playNaive, type NaiveNode } from './naive-nodes.ts';
import { nginxRecordings, recordedNodes, replay } from './recordings.ts';

balancerSuite('NginxLeastConnections', {
  make: (nodes) => new NginxLeastConnections(nodes),
  context: () => undefined,
  weighted: true,
  lag: () => 2,
});

describe('NginxLeastConnections', () => {
  it.each(nginxRecordings)('picks as nginx does with weights $weights: $picks', (recording) => {
    expect(replay(new NginxLeastConnections(recordedNodes(recording)), recording)).toBe(recording.picks);
  });

  it('matches a naive reference implementation under random node changes', async () => {
    await fc.assert(
      fc.property(events, (list) => {
        expect(play(new NginxLeastConnections(), list, () => undefined)).toEqual(playNaive(list, naive));
      }),
      { numRuns: budget(300, 1000) },
    );
  });

  it("limits a node's accumulated credit to one round after a weight change", () => {
    const balancer = new NginxLeastConnections([['a', 1000], 'b']);
    for (let i = 0; i < 400; i++) balancer.pick().done(); // b has a credit of 400, and a an equal debt
    balancer.add('a');
    const picks = Array.from({ length: 8 }, () => {
      const { node, done } = balancer.pick();
      done();
      return node;
    });
    expect(picks.join('')).toBe('bbababab');
  });
});

function naive(nodes: readonly NaiveNode[], changed: boolean): NaiveNode {
  const sum = (list: readonly NaiveNode[]): number => list.reduce((total, { weight }) => total + weight, 0);
  if (changed) for (const node of nodes) node.note = Math.min(Math.max(node.note, -sum(nodes)), sum(nodes));
  const least = Math.min(...nodes.map(({ inFlight, weight }) => inFlight / weight));
  const ties = nodes.filter(({ inFlight, weight }) => inFlight / weight === least);
  if (ties.length === 1) return ties[0]!;
  for (const node of ties) node.note += node.weight;
  const picked = leastBy(ties, ({ note }) => -note);
  picked.note -= sum(ties);
  return picked;
}
