import { describe, it } from 'vitest';
import { budget } from '../../../budget.js';
import { checkMutex, checkReadWriteLock, checkSemaphore } from './check-histories.js';

describe('locks, judged by their effects', () => {
  it('let no write replace what its writer has not seen', () => checkMutex([0, budget(15, 60)]));
  it('let readers see no change', () => checkReadWriteLock([0, budget(8, 30)]));
  it('give no more permits than there are', () => checkSemaphore([0, budget(8, 30)]));
});
