import { describe, it } from 'vitest';
import { seedsFor } from '../../support/budget.js';
import { compareWithTwins } from './twins.js';

describe('merged states', () => {
  it('show what naive twins show when each has what the others wrote, and have equal bytes', () => {
    for (const seed of seedsFor(1, 100)) compareWithTwins(seed, 500);
  });
});
