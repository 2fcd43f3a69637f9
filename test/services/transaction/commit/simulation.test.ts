import { expect, it } from 'vitest';
import { threePhaseCommit, twoPhaseCommit } from '../../../../src/entries/transaction/commit.js';
import { seedsFor } from '../../../support/budget.js';
import { simulateCommits } from './simulation.js';

const timing = { prepareTimeoutMs: 300, retryMs: 50 };

it.each([
  ['two-phase commit ends all transactions alike', twoPhaseCommit(timing), false],
  // Some participants may help towards a commit and others towards an abort, so that neither has a quorum.
  ['three-phase commit ends transactions alike, or blocks', threePhaseCommit(timing), true],
])('%s, whatever fails', (_, protocol, mayBlock) => {
  let [committed, aborted] = [0, 0];
  for (const seed of seedsFor(6, 300)) {
    const run = simulateCommits(protocol, { seed }, mayBlock);
    committed += run.committed;
    aborted += run.aborted;
  }
  expect(committed).toBeGreaterThan(100);
  expect(aborted).toBeGreaterThan(10);
});

it('a simulation of commits is the same each time', () => {
  expect(simulateCommits(twoPhaseCommit(timing), { seed: 7 })).toEqual(
    simulateCommits(twoPhaseCommit(timing), { seed: 7 }),
  );
});
