import { describe, it } from 'vitest';
import { seedsFor } from '../../support/budget.ts';
import { compareWithModel } from './model-comparison.ts';

describe('CRDT states', () => {
  it('match a naive reference model over a million random steps', { timeout: 1_200_000 }, () => {
    for (const seed of seedsFor(1, 2000)) compareWithModel(1_000_000 + seed, 500);
  });
});
