import { describe, it } from 'vitest';
import { budget } from '../../budget.js';
import { compareWithTwins } from './twins.js';

describe('merged states', () => {
  it('show what naive twins show after a million steps', { timeout: 1_200_000 }, () => {
    for (let seed = 1; seed <= budget(1, 2000); seed++) compareWithTwins(1_000_000 + seed, 500);
  });
});
