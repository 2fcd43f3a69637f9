import { expect, it } from 'vitest';
import { exploreMachines } from '../../src/testing/index.js';
import { budget } from '../budget.js';
import { membershipModel, twoSuspicions, type Bounds } from './explored.js';

const three = ['a', 'b', 'c'];

it.each<[string, Bounds]>([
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
])('all learn the truth in every order of events when %s', { timeout: 120_000 }, (_, bounds) => {
  const { complete, properties } = exploreMachines(membershipModel(bounds));
  expect(properties.filter(({ outcome }) => outcome !== 'holds').map(({ name }) => name)).toEqual([]);
  expect(complete).toBe(true);
});
