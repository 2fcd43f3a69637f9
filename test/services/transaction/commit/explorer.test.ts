import { expect, it } from 'vitest';
import { exploreMachines } from '../../../../src/entries/testing.ts';
import { twoPhaseCommit } from '../../../../src/entries/transaction/commit.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { commitMachines, type CommitModelOptions } from '../../../stress/models/commit-machines.ts';

/** One timer tick starts a round and the next times out: the smallest state space that covers every behaviour. */
const protocol = twoPhaseCommit({ retryMs: 1, prepareTimeoutMs: 1 });
const three = ['n1', 'n2', 'n3'];

it.each<[string, CommitModelOptions]>([
  ['lost work and two crashes', { losses: 1, crashes: 2 }],
  ['a caller that retries after a crash', { attempts: 2, crashes: 1 }],
  ['a single participant', { participants: ['n2'], attempts: 2, crashes: 1 }],
  ['the coordinator as the only participant', { participants: ['n1'], attempts: 2, crashes: 1 }],
  ['a participant that only reads', { nodes: three, participants: ['n2', 'n3'], readers: ['n3'], crashes: 1 }],
  ['two participants and a coordinator that only reads', { nodes: three, readers: ['n1'], crashes: 1 }],
  ['a crash of each of three nodes', { nodes: three, participants: ['n2', 'n3'], crashes: 1 }],
])('two-phase commit reaches one decision on all nodes, in every order of events: %s', (_, options) => {
  const { violation, complete } = exploreMachines(commitMachines(protocol, options), budget({ maxStates: 200 }, {}));
  expect(violation).toBeNull();
  if (isThorough) expect(complete).toBe(true);
});

it.each<[string, CommitModelOptions]>([
  ['two participants', {}],
  ['the coordinator as the only participant', { participants: ['n1'] }],
])('two-phase commit reaches one decision when a crash loses unsynced writes: %s', (_, options) => {
  const model = commitMachines(protocol, { ...options, crashes: 1, storage: 'later', network: { maxInFlight: 3 } });
  expect(exploreMachines(model, budget({ maxStates: 200 }, { maxStates: 100_000 })).violation).toBeNull();
});
