import { describe, expect, it } from 'vitest';
import { PowerOfTwoChoices, Random, RoundRobin, type Balancer } from 'quorate/balancer';
import { pickExcept } from 'quorate/balancer/layers';

/** A `random` option that returns the given numbers in a cycle. */
function cycle(...draws: number[]): () => number {
  let count = 0;
  return () => draws[count++ % draws.length]!;
}

function pickNodes(balancer: Balancer, length: number): string[] {
  return Array.from({ length }, () => {
    const { node, done } = balancer.pick();
    done();
    return node;
  });
}

describe('RoundRobin', () => {
  it.each([
    ['without `random`', {}],
    ['with `random`', { random: cycle(0, 0.99) }],
  ])('%s continues after the last picked server when an earlier one is removed', (_, options) => {
    const balancer = new RoundRobin([...'abcd'], options);
    pickNodes(balancer, 2);
    balancer.remove('a');
    expect(pickNodes(balancer, 3)).toEqual([...'cdb']);
  });

  it('with unequal weights starts at a server that depends on `random`', () => {
    const firstOf = (draw: number): string => new RoundRobin({ a: 2, b: 1, c: 1 }, { random: () => draw }).pick().node;
    const firsts = Array.from({ length: 50 }, (_, index) => firstOf(index / 97));
    expect(new Set(firsts)).toEqual(new Set('abc'));
  });
});

it('Random picks evenly again when the weights become equal', () => {
  const balancer = new Random({ a: 1, b: 99 }, { random: cycle(0.25, 0.75) });
  pickNodes(balancer, 2);
  balancer.add('b', 1);
  expect(pickNodes(balancer, 2)).toEqual(['a', 'b']);
});

describe('PowerOfTwoChoices', () => {
  it.each([
    ['equal', { busy: 1, excluded: 1 }],
    ['unequal', { busy: 1, excluded: 2 }],
  ])('with %s weights does not pick an idle second choice that is excluded', (_, nodes) => {
    const balancer = new PowerOfTwoChoices(nodes, { random: () => 0 });
    for (let i = 0; i < 10; i++) balancer.pickNode('busy');
    expect(pickExcept(balancer, ['excluded']).node).toBe('busy');
  });

  it('draws the second choice by the weights of the other servers', () => {
    const balancer = new PowerOfTwoChoices({ busy: 2, b: 1, c: 1 }, { random: cycle(0, 0.49, 0, 0.51) });
    for (let i = 0; i < 10; i++) balancer.pickNode('busy');
    expect(pickNodes(balancer, 2)).toEqual(['b', 'c']);
  });
});
