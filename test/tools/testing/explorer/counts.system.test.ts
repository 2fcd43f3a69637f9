import { describe, expect, it } from 'vitest';
import { explore, type ExploreResult, type Model } from '../../../../src/entries/testing.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { atomicCommitment } from '../../../stress/models/atomic-commitment.ts';
import { backupManager } from '../../../stress/models/backup-manager.ts';
import { paxosCommit } from '../../../stress/models/paxos-commit.ts';
import { paxos } from '../../../stress/models/paxos.ts';
import { transactionCommit } from '../../../stress/models/transaction-commit.ts';
import { twoPhaseCommit } from '../../../stress/models/two-phase-commit.ts';
import { naiveExplore } from './naive.ts';

type Counts = readonly [distinct: number, generated: number, depth: number];

function counts({ distinct, generated, depth }: ExploreResult<unknown>): Counts {
  return [distinct, generated, depth];
}

// The counts come from tlaplus/Examples, and from stateright for five resource managers.
testPublishedCounts('transaction commit, 3 resource managers', transactionCommit(3), [34, 94, 7]);
testPublishedCounts('two-phase commit, 3 resource managers', twoPhaseCommit(3), [288, 1146, 11]);
if (isThorough) testPublishedCounts('two-phase commit, 5 resource managers', twoPhaseCommit(5), [8832, 58_146, 17]);
const paxosCommitCounts: readonly [managers: number, acceptors: number, ballots: number, Counts][] = [
  [2, 1, 1, [44, 168, 8]],
  [2, 3, 1, [545, 4413, 12]],
  [2, 1, 2, [1425, 9961, 16]],
];
for (const [managers, acceptors, ballots, expected] of paxosCommitCounts.slice(0, budget(1, 3))) {
  const name = `Paxos Commit, ${managers} resource managers, acceptors: ${acceptors}, ballots: ${ballots}`;
  testPublishedCounts(name, paxosCommit({ managers, acceptors, ballots }), expected);
}
if (isThorough)
  testPublishedCounts('two-phase commit with a backup, 3 resource managers', backupManager(3), [1245, 5841, 15]);
if (isThorough) testPublishedCounts('atomic commitment, 3 participants', atomicCommitment(3), [54_944, 218_352, 21]);
if (isThorough)
  testPublishedCounts(
    'atomic commitment that does not block, 2 participants',
    atomicCommitment(2, 'first'),
    [4284, 23_988, 19],
  );
if (isThorough)
  testPublishedCounts('Paxos, 3 acceptors, 2 values, ballots 0 and 1', paxos({ ballots: 2 }), [3921, 23_563, 17]);

function testPublishedCounts<State>(name: string, model: Model<State>, expected: Counts): void {
  describe(name, () => suite(model, expected));
}

function suite<State>(model: Model<State>, expected: Counts): void {
  it('a breadth-first search finds the published number of states', () => {
    const result = explore(model, { freeze: true });
    expect(counts(result)).toEqual(expected);
    expect(result).toMatchObject({ complete: true, stopped: null, violation: null, missProbability: 0 });
    expect(result.properties.map(({ outcome }) => outcome)).toEqual(model.properties!.map(() => 'holds'));
  });

  it('a depth-first search finds the same number of states as a breadth-first search', () => {
    const result = explore(model, { order: 'depth-first' });
    expect(counts(result).slice(0, 2)).toEqual(expected.slice(0, 2));
    expect(result.depth).toBeGreaterThanOrEqual(expected[2]);
    expect(result.complete).toBe(true);
    expect(result.missProbability).toBeGreaterThan(0);
    expect(result.missProbability).toBeLessThan(1e-10);
  });

  it('agrees with the naive explorer', () => {
    const { distinct, generated, depth } = naiveExplore(model);
    expect([distinct, generated, depth]).toEqual(expected);
  });
}

it('`explore` finds a violation in two-ballot Paxos Commit that ignores accepted values', () => {
  const { violation } = explore(paxosCommit({ managers: 2, acceptors: 1, ballots: 2, bug: 'ignoreAccepted' }));
  expect([violation?.name, violation?.path?.length]).toEqual(['all decide alike', 13]);
});

it('`explore` needs two ballots to catch a Paxos Commit that decides without a majority', () => {
  const oneBallot = explore(paxosCommit({ managers: 2, acceptors: 3, ballots: 1, bug: 'oneAcceptor' }));
  expect([oneBallot.violation, oneBallot.complete]).toEqual([null, true]);
  if (!isThorough) return;
  const { violation } = explore(paxosCommit({ managers: 2, acceptors: 3, ballots: 2, bug: 'oneAcceptor' }));
  expect([violation?.name, violation?.path?.length]).toEqual(['all decide alike', 14]);
});

it.runIf(isThorough)('`explore` uses under 80 bytes per state breadth-first, and under 23 depth-first', () => {
  const result = explore(twoPhaseCommit(6));
  expect(result.distinct).toBe(50_816);
  expect(result.tableBytes / result.distinct).toBeLessThan(80);
  const compact = explore(twoPhaseCommit(6), { order: 'depth-first' });
  expect(compact.tableBytes / compact.distinct).toBeLessThan(23);
});
