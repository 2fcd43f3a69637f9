import { expect, it } from 'vitest';
import { exploreMachines } from '../../../src/entries/testing.js';
import { budget } from '../../support/budget.js';
import { membershipModel, twoSuspicions, type Bounds, type Happening } from './explored.js';

const two = ['a', 'b'];
const three = ['a', 'b', 'c'];

/** Returns bounds in which the scripted events happen to `b`, while `a` suspects one member. */
function happening(living: readonly string[], maxInFlight: number, ...happenings: Happening[]): Bounds {
  return { living, probes: { a: 1 }, script: happenings.map((what) => ['b', what]), hasHelpers: false, maxInFlight };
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
  ['one of three members restarts', happening(three, budget(1, 2), 'restarts')],
  ['a member restarts twice', happening(budget(two, three), 2, 'restarts', 'restarts')],
  ['a member restarts with its clock set back', happening(budget(two, three), 2, 'restarts earlier')],
  [
    'a member restarts with its clock set back, at its address',
    { ...happening(budget(two, three), 2, 'restarts earlier'), hasAddresses: true },
  ],
  ['one of three members leaves', happening(three, budget(2, Infinity), 'leaves')],
  ['a member leaves and returns', happening(budget(two, three), 2, 'leaves', 'returns')],
  ['a member leaves and restarts', happening(budget(two, three), 2, 'leaves', 'restarts')],
  [
    'one of three members leaves, and another one restarts',
    {
      ...happening(three, budget(1, 2)),
      script: [
        ['c', 'leaves'],
        ['b', 'restarts'],
      ],
    },
  ],
];
const small = cases.filter(([, { living, script }]) => living.length === 2 && script?.length === 1);

it.each(budget(small.slice(0, 1), cases))('members converge in every order of events when %s', (_, bounds) => {
  const { complete, properties } = exploreMachines(membershipModel(bounds), { maxStates: 500_000 }); // a bug can make the state space infinite
  expect(properties.filter(({ outcome }) => outcome !== 'holds').map(({ name }) => name)).toEqual([]);
  expect(complete).toBe(true);
});
