import { pauseInBackground } from '../../../src/base/waiting/index.js';
import { systemClock } from '../../../src/entries/core.js';

/** Waits until a server that reports nothing by itself says so when asked. What fails meanwhile is asked again. */
export async function until(isSo: () => Promise<boolean>): Promise<void> {
  while (!(await isSo().catch(() => false))) await pauseInBackground(systemClock, 20);
}
