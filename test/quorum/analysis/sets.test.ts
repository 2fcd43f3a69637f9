import { expect, it } from 'vitest';
import { DEFAULT_LIMIT, StepBudget } from '../../../src/quorum/analysis/sets.ts';

const tooMany = expect.objectContaining({ code: 'quorums-too-many' }) as Error;

it('StepBudget throws once the search takes too many steps, even with a small quorum limit', () => {
  const work = new StepBudget(10);
  for (let i = 0; i < DEFAULT_LIMIT; i++) work.spend(20_000);
  expect(() => work.spend(1)).toThrow(tooMany);
});

it('StepBudget allows more steps when the quorum limit is above the default', () => {
  const work = new StepBudget(2 * DEFAULT_LIMIT);
  for (let i = 0; i < 2 * DEFAULT_LIMIT; i++) work.spend(20_000);
  expect(() => work.spend(1)).toThrow(tooMany);
});
