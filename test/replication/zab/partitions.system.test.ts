import { describe, expect, it } from 'vitest';
import { seedsFor } from '../../support/budget.ts';
import { Ensemble, FIVE, Server } from './script.ts';

const THREE = ['a', 'b', 'c'];
const seeds = seedsFor(2, 20);

function ensembleOf(members: readonly string[], seed: number): Ensemble {
  return new Ensemble(...members.map((id) => new Server(id, { members, seed, log: [1] })));
}

/** Lets only these links work, both ways. */
function link(ensemble: Ensemble, ...links: readonly string[]): void {
  ensemble.lose = ({ from, to }) => !links.includes(from + to) && !links.includes(to + from);
}

/** The leader that has committed NEWLEADER within 20 election timeouts. */
function established(ensemble: Ensemble): string | undefined {
  for (let waited = 0; waited < 2000; waited += 50) {
    ensemble.pass(50);
    const leader = ensemble.leaders.find((id) => {
      const { commitIndex, termStartIndex } = ensemble.servers.get(id)!.state;
      return commitIndex >= termStartIndex;
    });
    if (leader !== undefined) return leader;
  }
  return undefined;
}

describe.each(seeds)('Zab election under partitions, seed %d', (seed) => {
  it('the greatest id is elected on the first attempt in a fully connected cluster', () => {
    const ensemble = ensembleOf(FIVE, seed);
    expect(established(ensemble)).toBe('e');
    expect(ensemble.servers.get('a')!.state.currentTerm).toBe(2);
  });

  it('the others elect a leader when the best server can send but not receive', () => {
    const ensemble = ensembleOf(THREE, seed);
    ensemble.lose = ({ to }) => to === 'c';
    expect(established(ensemble)).toMatch(/[ab]/);
  });

  it('the others elect a leader when the best two of five can send but not receive', () => {
    const ensemble = ensembleOf(FIVE, seed);
    ensemble.lose = ({ to }) => to === 'd' || to === 'e';
    expect(established(ensemble)).toMatch(/[abc]/);
  });

  it('the others elect a leader when the best server can receive but not send', () => {
    const ensemble = ensembleOf(THREE, seed);
    ensemble.lose = ({ from }) => from === 'c';
    expect(established(ensemble)).toBe('b');
  });

  it('a leader that can send but not receive is replaced', () => {
    const ensemble = ensembleOf(THREE, seed);
    established(ensemble);
    ensemble.lose = ({ to }) => to === 'c';
    ensemble.pass(200);
    expect(established(ensemble)).toMatch(/[ab]/);
  });

  it('the leader is not deposed by a follower that can reach only another follower', () => {
    const ensemble = ensembleOf(THREE, seed);
    established(ensemble);
    link(ensemble, 'ab', 'bc');
    ensemble.pass(600);
    ensemble.heal();
    ensemble.pass(20);
    for (const { state } of ensemble.servers.values()) expect(state).toMatchObject({ leader: 'c', currentTerm: 2 });
  });

  it('the others elect a leader when the best server reaches only one of them', () => {
    const ensemble = ensembleOf(FIVE, seed);
    link(ensemble, 'ab', 'ac', 'bc', 'ae');
    expect(established(ensemble)).toMatch(/[abc]/);
  });

  it('the only server that reaches a majority leads, though it has the smallest id', () => {
    const ensemble = ensembleOf(FIVE, seed);
    link(ensemble, 'ab', 'ac', 'ad', 'ae');
    expect(established(ensemble)).toBe('a');
  });

  it('a server in the middle of a chain leads, though the best candidates are at its ends', () => {
    const ensemble = ensembleOf(FIVE, seed);
    link(ensemble, 'da', 'ab', 'bc', 'ce');
    expect(established(ensemble)).toMatch(/[abc]/);
  });

  it('a minority never promises a new epoch, however many rounds it runs', () => {
    const ensemble = ensembleOf(FIVE, seed);
    link(ensemble, 'ab', 'de');
    ensemble.pass(600);
    for (const { state } of ensemble.servers.values()) expect(state.currentTerm).toBe(1);
  });
});
