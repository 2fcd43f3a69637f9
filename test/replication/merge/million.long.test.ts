import { describe, it } from 'vitest';
import { seedsFor } from '../../support/budget.js';
import { compareWithTwins } from './twins.js';

describe('merged states', () => {
  it('show what naive twins show after a million steps', { timeout: 1_200_000 }, () => {
    for (const seed of seedsFor(1, 2000)) compareWithTwins(1_000_000 + seed, 500);
  });
});
