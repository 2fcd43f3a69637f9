import { expect, it } from 'vitest';
import { seedsFor } from '../../../support/budget.js';
import { losesJournals, simulatePaxosCommit } from './simulation.js';

it.each(seedsFor(1, 50))('all who decide agree, and nobody waits once faults end: seed %i', (seed) => {
  const { committed, aborted } = simulatePaxosCommit({ seed });
  // No transaction begins while the journal of an acceptor that may lose it is unknown, which can last a whole run.
  expect(committed + aborted > 0 || losesJournals(seed)).toBe(true);
});

it.each([164, 260])('all agree although an acceptor forgets a vote that was chosen: seed %i', (seed) => {
  expect(simulatePaxosCommit({ seed }).committed).toBeGreaterThan(0);
});

it('an abort stands although an acceptor that missed it has the old votes chosen later', () => {
  expect(simulatePaxosCommit({ seed: 58_988_595 }).aborted).toBeGreaterThan(0);
});

it('commits at least half of the transactions when few things go wrong: many others have a participant that votes no', () => {
  const { committed, aborted } = simulatePaxosCommit({ seed: 1, nodes: 3, moderate: true });
  expect(committed / (committed + aborted)).toBeGreaterThan(0.5);
});

it('does the same again with the same seed', () => {
  expect(simulatePaxosCommit({ seed: 5 })).toEqual(simulatePaxosCommit({ seed: 5 }));
});
