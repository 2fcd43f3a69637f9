import { describe, expect, it } from 'vitest';
import { LeastConnections, LeastOutstanding, PowerOfTwoChoices } from 'quorate/balancer';
import { pickExcept } from 'quorate/balancer/layers';

it('PowerOfTwoChoices by weight does not prefer an idle excluded server to a busy one', () => {
  const balancer = new PowerOfTwoChoices({ a: 1, b: 2 }, { random: () => 0 });
  balancer.pickNode('a');
  expect(pickExcept(balancer, ['b']).node).toBe('a');
});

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
