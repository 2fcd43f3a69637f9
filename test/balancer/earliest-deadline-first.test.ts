import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { EarliestDeadlineFirst } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import {
  activeAtPicks,
  longEvents,
  sequence,
  tally,
  thousand,
  thousandTotal,
  type ActiveNode,
} from './active-nodes.ts';
import { balancerSuite, play } from './balancer-suite.ts';
import { startingAt, equalNodes } from './earliest-deadline-first-fixtures.ts';
import { rotationSuite } from './rotation-suite.ts';

balancerSuite('EarliestDeadlineFirst', {
  make: (nodes, random) => new EarliestDeadlineFirst(nodes, { random }),
  context: () => undefined,
  weighted: true,
  // A node whose weight has just grown from 1 to 5 keeps its old wait, so it can be up to four picks behind.
  lag: () => 6,
});

rotationSuite('EarliestDeadlineFirst', {
  make: (nodes) => new EarliestDeadlineFirst(nodes),
  rounds: [
    [[5, 1, 1], 'aaaabca'],
    [[4, 3, 2], 'abcabacba'],
    [[1, 2], 'bab'],
    [[1, 1], 'ab'],
    [[3, 3], 'ab'],
    [[1], 'a'],
    [[2, 0, 1], 'aca'],
    [[0.5, 0.25, 0.25], 'abca'],
  ],
  apart: 1,
});

describe('EarliestDeadlineFirst', () => {
  const picks = budget(300_000, 10_000_000);
  it(`is round robin when weights are equal, for ${picks} picks`, () => {
    const balancer = new EarliestDeadlineFirst(equalNodes(128, 3));
    const round = Array.from({ length: 128 }, () => balancer.pick());
    expect(round.map(({ node }) => node)).toEqual(balancer.nodes);
    let other = 0;
    for (let i = 0; i < picks; i++) if (balancer.pick() !== round[i % 128]) other++;
    expect(other).toBe(0);
  });

  it('matches the reference model as nodes are added, removed and reweighted', async () => {
    await fc.assert(
      fc.property(longEvents, (list) => {
        const twin = new NaiveQueue();
        const expected = activeAtPicks(list).map((active) => twin.pick(active));
        expect(play(new EarliestDeadlineFirst(), list, () => undefined)).toEqual(expected);
      }),
      { numRuns: budget(40, 100) },
    );
  });

  it('alternates equal-weight nodes that were added at different times', () => {
    const balancer = new EarliestDeadlineFirst(['a', ['x', 7], ['y', 0.3]]);
    sequence(balancer, 5);
    balancer.add('b');
    sequence(balancer, 5);
    balancer.add('c');
    sequence(balancer, 50);
    const turns = sequence(balancer, 100_000).replaceAll(/[xy]/g, '');
    expect(turns).toBe(turns.slice(0, 3).repeat(turns.length).slice(0, turns.length));
    expect([...turns.slice(0, 3)].sort()).toEqual(['a', 'b', 'c']);
  });

  it('sends no burst of requests to a new or recovered node', () => {
    const balancer = new EarliestDeadlineFirst(['a', 'b', 'c', 'd']);
    sequence(balancer, 1001);
    balancer.add('e');
    expect(sequence(balancer, 9)).toBe('bcdaebcda');
    balancer.setAvailable('b', false);
    sequence(balancer, 100);
    balancer.setAvailable('b', true);
    expect(sequence(balancer, 10).replaceAll(/[^b]/g, '')).toBe('bb');
  });

  it('applies a weight change immediately, even to a node with a distant deadline', () => {
    const balancer = new EarliestDeadlineFirst(['a', ['b', 4]]);
    expect(sequence(balancer, 1)).toBe('b');
    balancer.add('b', 1);
    expect(sequence(balancer, 5)).toBe('ababa');
    balancer.add('c', 0.001);
    sequence(balancer, 100);
    balancer.add('c', 4);
    expect(sequence(balancer, 6)).toBe('cbccca');
  });

  it('picks a node in proportion to its average weight while the weight ramps up', () => {
    const nodes = Array.from({ length: 20 }, (_, i) => `n${i}`);
    const balancer = new EarliestDeadlineFirst(nodes);
    const picks = Array.from({ length: 1000 }, (_, i) => {
      if (i % 10 === 0) balancer.add('new', Math.max(0.1, i / 1000)); // half of its weight on average
      return balancer.pick().node;
    });
    const count = picks.filter((node) => node === 'new').length;
    expect(count).toBeGreaterThanOrEqual(23);
    expect(count).toBeLessThanOrEqual(25);
  });

  it('with `random`, starts as if a random number of picks had been made', async () => {
    const weight = fc.oneof(fc.integer({ min: 1, max: 100 }), fc.double({ min: 0.3, max: 100, noNaN: true }));
    await fc.assert(
      fc.property(fc.array(weight, { minLength: 1, maxLength: 26 }), fc.nat({ max: 2000 }), (weights, picks) => {
        const nodes = weights.map((weight, i) => [String.fromCharCode(97 + i), weight] as const);
        const picked = new EarliestDeadlineFirst(nodes);
        sequence(picked, picks);
        const built = new EarliestDeadlineFirst(nodes, startingAt(picks, nodes.length));
        expect(sequence(built, 300)).toBe(sequence(picked, 300));
      }),
      { numRuns: budget(80, 200) },
    );
  });

  it('picks each of 1,000 nodes by its weight in one round, from any starting point', () => {
    const balancer = new EarliestDeadlineFirst(thousand);
    expect(tally(balancer, thousandTotal)).toEqual(new Map(thousand));
    const random = seededRandom(8);
    for (let i = 0; i < 3; i++) {
      const counts = tally(new EarliestDeadlineFirst(thousand, { random }), thousandTotal);
      for (const [node, weight] of thousand) expect(Math.abs(counts.get(node)! - weight)).toBeLessThanOrEqual(1);
    }
  });
});

/** The reference model, which sorts a list on each pick. Weights are integers from 1 to 5. */
class NaiveQueue {
  #entries = new Map<string, { deadline: number; turn: number; wait: number }>();
  #now = 0;
  #turn = 0;

  pick(active: readonly ActiveNode[]): string | null {
    if (active.length === 0) return null;
    this.#entries = new Map(
      active.map(({ id, weight }) => {
        const wait = 232_792_560 / weight;
        const came = { deadline: this.#now + wait, turn: -1, wait };
        const entry = this.#entries.get(id) ?? came;
        if (entry === came) entry.turn = this.#turn++;
        if (entry.wait !== wait) {
          const left = ((entry.deadline - this.#now) / entry.wait) * wait;
          entry.deadline = this.#now + (left + wait * 2 ** 25 - wait * 2 ** 25); // rounds to 28 bits
          entry.wait = wait;
        }
        return [id, entry];
      }),
    );
    const order = [...active].sort((a, b) => {
      const [x, y] = [this.#entries.get(a.id)!, this.#entries.get(b.id)!];
      return x.deadline - y.deadline || x.turn - y.turn;
    });
    const { id, node } = order[0]!;
    const entry = this.#entries.get(id)!;
    this.#now = entry.deadline;
    entry.deadline += entry.wait;
    entry.turn = this.#turn++;
    return node;
  }
}
