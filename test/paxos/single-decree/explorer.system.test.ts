import { expect, it } from 'vitest';
import { exploreMachines } from '../../../src/entries/testing.ts';
import { paxosMachines, type PaxosModelOptions } from '../../stress/models/paxos-machines.ts';
import { budget, isThorough } from '../../support/budget.ts';

it.each<[string, PaxosModelOptions]>([
  ['three ballots', { ballots: 3 }],
  ['two ballots and a crash', { ballots: 2, crashes: 1 }],
  ['two ballots and a message that is lost', { ballots: 2, network: { lossy: 1 } }],
  ['two ballots and a message that comes twice', { ballots: 2, network: { duplicating: 1 } }],
  ['the fast round of Fast Paxos, and a ballot', { fast: true, ballots: 1 }],
])('two proposers choose a single value, in every order of events: %s', (_, options) => {
  const result = exploreMachines(paxosMachines(options), budget({ maxStates: 400 }, {}));
  expect(result.violation).toBeNull();
  if (!isThorough) return;
  expect(result.complete).toBe(true);
  for (const { name, outcome } of result.properties) expect([name, outcome]).toEqual([name, 'holds']);
});
