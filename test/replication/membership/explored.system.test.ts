import { expect, it } from 'vitest';
import { exploreMachines } from '../../../src/entries/testing.ts';
import { budget } from '../../support/budget.ts';
import { membershipModel, twoSuspicions, type Bounds, type ScriptedEvent } from './explorer-model.ts';

const two = ['a', 'b'];
const three = ['a', 'b', 'c'];

/** Returns bounds in which the scripted events happen to `b`, while `a` suspects one member. */
function scripted(living: readonly string[], maxInFlight: number, ...events: ScriptedEvent[]): Bounds {
  return { living, probes: { a: 1 }, script: events.map((event) => ['b', event]), hasHelpers: false, maxInFlight };
}

const cases: [string, Bounds][] = [
  ['two members suspect each other', { living: ['a', 'b'], probes: { a: 1, b: 1 }, maxInFlight: 2 }],
  ['one of three members suspects another', { living: three, probes: { a: 1 } }],
  [
    'one of three members suspects another, or a dead one',
    { living: three, dead: ['z'], probes: { a: 1 }, maxInFlight: budget(1, 2) },
  ],
  [
    'two members suspect each other, or a dead one',
    { living: ['a', 'b'], dead: ['z'], probes: { a: 1, b: 1 }, maxInFlight: budget(1, 2) },
  ],
  [
    'one of three members suspects twice',
    { living: three, probes: { a: 2 }, hasHelpers: false, maxInFlight: budget(1, 2) },
  ],
  ['two of three members suspect others', twoSuspicions(budget(1, 2))],
  ['one of three members restarts', scripted(three, budget(1, 2), 'restarts')],
  ['a member restarts twice', scripted(budget(two, three), 2, 'restarts', 'restarts')],
  ['a member restarts with its clock set back', scripted(budget(two, three), 2, 'restarts earlier')],
  [
    'a member restarts with its clock set back, at its address',
    { ...scripted(budget(two, three), 2, 'restarts earlier'), hasAddresses: true },
  ],
  ['one of three members leaves', scripted(three, budget(2, Infinity), 'leaves')],
  ['a member leaves and returns', scripted(budget(two, three), 2, 'leaves', 'returns')],
  ['a member leaves and restarts', scripted(budget(two, three), 2, 'leaves', 'restarts')],
  [
    'one of three members leaves, and another one restarts',
    {
      ...scripted(three, budget(1, 2)),
      script: [
        ['c', 'leaves'],
        ['b', 'restarts'],
      ],
    },
  ],
];
const small = cases.filter(([, { living, script }]) => living.length === 2 && script?.length === 1);

it.each(budget(small.slice(0, 1), cases))('members converge in every order of events when %s', (_, bounds) => {
  // A bug can make the state space infinite.
  const { complete, properties } = exploreMachines(membershipModel(bounds), { maxStates: 500_000 });
  expect(properties.filter(({ outcome }) => outcome !== 'holds').map(({ name }) => name)).toEqual([]);
  expect(complete).toBe(true);
});
