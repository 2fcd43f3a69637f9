import { describe, it } from 'vitest';
import { budget } from '../../budget.js';
import { compareWithTwins } from './twins.js';

describe('merged states', () => {
  it('show what naive twins show when each has what the others wrote, and have equal bytes', () => {
    for (let seed = 1; seed <= budget(2, 100); seed++) compareWithTwins(seed, 500);
  });
});
