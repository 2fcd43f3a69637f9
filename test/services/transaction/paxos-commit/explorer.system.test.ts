import { expect, it } from 'vitest';
import { exploreMachines } from '../../../../src/entries/testing.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { paxosCommitMachines, type PaxosCommitModelOptions } from '../../../stress/models/paxos-commit-machines.ts';

const few = { maxInFlight: 4 };

it.each<[string, PaxosCommitModelOptions]>([
  ['one ballot by any leader', { network: few }],
  ['two ballots', { ballots: 2, network: few }],
  ['a ballot, and any node crashes', { crashes: 1, network: few }],
  ['a ballot, and a message is lost', { network: { ...few, lossy: 1 } }],
  ['a ballot, and duplicated messages', { network: { ...few, duplicating: 2 } }],
  ['a ballot, a crash and slow disks', { crashes: 1, storage: 'later', network: few }],
  ['a participant that votes no', { votes: { n2: 'no' }, crashes: 1, network: few }],
  ['a participant that only reads', { votes: { n2: 'read-only' }, crashes: 1, network: few }],
])('all participants reach the same decision, in every order of events: %s', (_, options) => {
  const result = exploreMachines(paxosCommitMachines(options), budget({ maxStates: 200 }, { maxStates: 60_000 }));
  expect(result.violation).toBeNull();
  if (!isThorough) return;
  expect(result.complete).toBe(options.storage !== 'later'); // with slow disks there are millions of states
  for (const { name, outcome } of result.properties) expect([name, outcome]).toEqual([name, 'holds']);
});
