import type { Grant } from '../../../src/entries/coordination.ts';
import { systemClock, type Clock } from '../../../src/entries/core.ts';
import { until } from '../../support/until.ts';

const TTL_MS = 600_000;

/**
 * A clock for a store with one session whose TTL outlasts any test. `renew` triggers the next renewal immediately and
 * waits for the response.
 */
export function renewalClock(): { clock: Clock; ttlMs: number; renew: (grant: Grant) => Promise<void> } {
  let next: (() => void) | null = null;
  const after: Clock['after'] = (ms, action, ...more) => {
    const cancel = systemClock.after(ms, action, ...more);
    // A renewal's timeout is exactly a third of the TTL, while the delay before a renewal is slightly less.
    if (ms > TTL_MS / 6 && ms < TTL_MS / 3) next = () => (cancel(), action());
    return cancel;
  };
  async function renew({ signal }: Grant): Promise<void> {
    const run = next!;
    next = null;
    run();
    await until(async () => next !== null || signal.aborted);
  }
  return { clock: { ...systemClock, after }, ttlMs: TTL_MS, renew };
}
