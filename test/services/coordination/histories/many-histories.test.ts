import { describe, it } from 'vitest';
import { isThorough } from '../../../budget.js';
import { checkMutex, checkReadWriteLock, checkSemaphore } from './check-histories.js';

describe.runIf(isThorough)('locks in many histories', { timeout: 1_800_000 }, () => {
  it('let no write replace what its writer has not seen', () => checkMutex([60, 10_000]));
  it('let readers see no change', () => checkReadWriteLock([30, 1000]));
  it('give no more permits than there are', () => checkSemaphore([30, 1000]));
});
