import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { Random, RoundRobin, WeightedRandom, type Nodes } from 'quorate/balancer';
import { tally } from './active-nodes.ts';

describe.each([
  ['Random', (nodes: Nodes, random?: () => number) => new Random(nodes, random && { random })],
  ['WeightedRandom', (nodes: Nodes, random?: () => number) => new WeightedRandom(nodes, random && { random })],
])('%s', (_, make) => {
  it('spreads the first requests of 200 clients, whereas round robin sends all to one node', () => {
    const nodes = Array.from({ length: 200 }, (_, i) => `n${i}`);
    const random = seededRandom(5);
    const requests = tally({ pick: () => make(nodes, random).pick() }, 200);
    expect(Math.max(...requests.values())).toBeLessThan(8); // ln n / ln ln n = 3.2, plus a margin
    expect(requests.size).toBeGreaterThan(104); // 1 - 1/e of all nodes, minus five sigma
    expect(tally({ pick: () => new RoundRobin(nodes).pick() }, 10).get('n0')).toBe(10);
  });
});
