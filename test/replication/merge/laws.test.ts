import { describe, it } from 'vitest';
import { seedsFor } from '../../support/budget.ts';
import { compareWithModel } from './model-comparison.ts';

describe('CRDT states', () => {
  it('match a naive reference model, and encode identically once fully merged', () => {
    for (const seed of seedsFor(1, 100)) compareWithModel(seed, 500);
  });
});
