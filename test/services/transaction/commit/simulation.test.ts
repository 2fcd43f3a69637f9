import { expect, it } from 'vitest';
import { threePhaseCommit, twoPhaseCommit } from '../../../../src/entries/transaction/commit.ts';
import { seedsFor } from '../../../support/budget.ts';
import { simulateCommits } from './simulation.ts';

const timing = { prepareTimeoutMs: 300, retryMs: 50 };

it.each([
  ['two-phase commit is atomic', twoPhaseCommit(timing), false],
  // Some participants may pre-commit while others pre-abort, so that neither side has a quorum.
  ['three-phase commit is atomic or blocks', threePhaseCommit(timing), true],
])('%s under random faults', (_, protocol, mayBlock) => {
  let [committed, aborted] = [0, 0];
  for (const seed of seedsFor(6, 300)) {
    const run = simulateCommits(protocol, { seed }, mayBlock);
    committed += run.committed;
    aborted += run.aborted;
  }
  expect(committed).toBeGreaterThan(100);
  expect(aborted).toBeGreaterThan(10);
});

it('the commit simulation is deterministic for a given seed', () => {
  expect(simulateCommits(twoPhaseCommit(timing), { seed: 7 })).toEqual(
    simulateCommits(twoPhaseCommit(timing), { seed: 7 }),
  );
});
