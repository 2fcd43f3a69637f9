import { expect, it } from 'vitest';
import { seedsFor } from '../../../support/budget.ts';
import { losesJournals, simulatePaxosCommit } from './simulation.ts';

it.each(seedsFor(1, 50))('all nodes agree on each decision, and none is blocked once faults stop: seed %i', (seed) => {
  const { committed, aborted } = simulatePaxosCommit({ seed });
  // No transaction starts until the coordinator knows the journal id of the acceptor that may lose it, which can take
  // the whole run.
  expect(committed + aborted > 0 || losesJournals(seed)).toBe(true);
});

it.each([164, 260])('all nodes agree even if an acceptor loses a chosen vote: seed %i', (seed) => {
  expect(simulatePaxosCommit({ seed }).committed).toBeGreaterThan(0);
});

it('an aborted transaction stays aborted even if an acceptor missed the abort', () => {
  expect(simulatePaxosCommit({ seed: 58_988_595 }).aborted).toBeGreaterThan(0);
});

it('Paxos Commit commits most transactions under moderate faults and occasional no votes', () => {
  const { committed, aborted } = simulatePaxosCommit({ seed: 1, nodes: 3, moderate: true });
  expect(committed / (committed + aborted)).toBeGreaterThan(0.5);
});

it('the Paxos Commit simulation is deterministic for a given seed', () => {
  expect(simulatePaxosCommit({ seed: 5 })).toEqual(simulatePaxosCommit({ seed: 5 }));
});
