import { describe, it } from 'vitest';
import { budget, seedsFor } from '../../../support/budget.js';
import { checkMutex, checkReadWriteLock, checkSemaphore } from './check-histories.js';

describe('locks, judged by their effects', { timeout: budget(120_000, 1_800_000) }, () => {
  it('let no write replace what its writer has not seen', () => checkMutex(seedsFor(5, 10_000)));
  it('let readers see no change', () => checkReadWriteLock(seedsFor(3, 1000)));
  // Half of the seeds have faulty clocks, with which no permit counts as held.
  it('give no more permits than there are', () => checkSemaphore(seedsFor(30, 1000)));
});
