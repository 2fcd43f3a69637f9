/**
 * Queries see the state as of its last commit. After an outage that commit is old, so a linearizable query waits until
 * the primary has committed the overdue expiries and timers. It does not wait for timers that are only late because
 * many were due at once.
 */
import type { Clock } from '../../core/clock.ts';
import { sleepInBackground } from '../../core/waiting/index.ts';
import type { CollectionMachine } from './machine.ts';

/** How late an expiry may be before queries wait for it, in milliseconds. A follower also allows for clock skew. */
export const GRACE_MS = { leader: 100, follower: 1000 };

/** Queries stop waiting after this long without a commit, so that a cluster that cannot write can still be read. */
const STALLED_MS = 3000;

const POLL_MS = 10;

/**
 * Whether an expiry or a timer has been due for at least `graceMs`, and has not taken effect in the committed state
 * yet. Anything that became due after the time `limit` is ignored.
 */
export function isOverdue({ contents, time }: CollectionMachine, graceMs: number, limit = Infinity): boolean {
  contents.showCommitted();
  const { next, nextCall } = contents.store.scheduler;
  if (next === undefined) return false;
  const now = time.read();
  const cutoff = Math.min(now - graceMs, limit);
  // Element 0 is the due time. An expired entry is hidden once the committed time passes it, but a timer has to run.
  const isRunningCalls = nextCall !== undefined && nextCall[0] <= contents.time;
  if (isRunningCalls) return nextCall[0] <= cutoff && contents.outages.hasDelayed(nextCall[0], now);
  return next[0] <= cutoff && contents.time < cutoff;
}

/** Waits until the expiries and timers that are overdue now have been committed, or until commits stall. */
export async function waitForOverdue(
  machine: CollectionMachine,
  clock: Clock,
  graceMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const limit = machine.time.read() - graceMs;
  for (let stalledMs = 0; stalledMs < STALLED_MS && isOverdue(machine, graceMs, limit);) {
    const { number } = machine.contents;
    await sleepInBackground(clock, POLL_MS, signal);
    signal?.throwIfAborted();
    stalledMs = machine.contents.number === number ? stalledMs + POLL_MS : 0;
  }
}
