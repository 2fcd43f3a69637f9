import { describe, it } from 'vitest';
import { budget, seedsFor } from '../../../support/budget.ts';
import { checkMutex, checkReadWriteLock, checkSemaphore } from './check-histories.ts';

describe('locks under simulated faults', { timeout: budget(120_000, 1_800_000) }, () => {
  it('a mutex prevents lost updates', () => checkMutex(seedsFor(5, 10_000)));
  it('a read-write lock prevents writes while a reader holds it', () => checkReadWriteLock(seedsFor(3, 1000)));
  // Half of the seeds have faulty clocks, with which no permit counts as held.
  it('a semaphore never grants more permits than its limit', () => checkSemaphore(seedsFor(30, 1000)));
});
