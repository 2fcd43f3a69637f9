import { expect, it } from 'vitest';
import { exploreMachines } from '../../../src/entries/testing.ts';
import { multiPaxos, type MultiPaxosModelOptions } from '../../stress/models/multi-paxos.ts';
import { budget, isThorough } from '../../support/budget.ts';

const cases: [string, MultiPaxosModelOptions][] = [
  ['two ballots, two proposals', { ballots: 2, proposals: 2, network: { maxInFlight: budget(2, 3), lossy: true } }],
  [
    'a loss, a repetition and a crash',
    { ballots: 2, crashes: 1, network: { maxInFlight: budget(2, 3), lossy: 1, duplicating: 1 } },
  ],
  ['three ballots, two proposals', { ballots: 3, proposals: 2, network: { maxInFlight: 2, lossy: true } }],
];
it.each(cases.slice(0, 2))('Multi-Paxos chooses one value per slot, in the first 1000 states: %s', (_, options) => {
  expect(exploreMachines(multiPaxos(options), { maxStates: 1000 }).violation).toBeNull();
});

it.runIf(isThorough).each(cases)(
  'Multi-Paxos chooses one value per slot, in every order of events: %s',
  (_, options) => {
    const result = exploreMachines(multiPaxos(options));
    expect(result).toMatchObject({ complete: true, violation: null });
    for (const { name, outcome } of result.properties) expect([name, outcome]).toEqual([name, 'holds']);
  },
);
