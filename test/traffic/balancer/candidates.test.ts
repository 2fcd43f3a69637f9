import { describe, expect, it } from 'vitest';
import { LeastConnections, LeastOutstanding } from 'quorate/balancer';
import { pickExcept } from 'quorate/balancer/layers';

describe.each([
  ['LeastConnections', LeastConnections],
  ['LeastOutstanding', LeastOutstanding],
])('%s with its first choice excluded', (_, Strategy) => {
  it('picks the least loaded of the others', () => {
    const balancer = new Strategy([...'abcd']);
    for (const node of 'bbcdd') balancer.pickNode(node);
    expect(pickExcept(balancer, ['a']).node).toBe('c');
  });

  it('takes turns among equally loaded servers', () => {
    const balancer = new Strategy([...'abcd']);
    for (const node of 'bcd') balancer.pickNode(node);
    const picks = Array.from({ length: 6 }, () => {
      const { node, done } = pickExcept(balancer, ['a']);
      done();
      return node;
    });
    expect(picks.sort()).toEqual([...'bbccdd']);
  });
});
