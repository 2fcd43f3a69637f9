import pRetry, { type Options } from 'p-retry';
import { systemClock } from '../../../base/core/system.js';
import { backOffMs, holdProcess, pauseInBackground } from '../../../base/waiting/index.js';
import type { CheckedStreamOptions } from './options.js';

/**
 * Calls `attempt` again and again until it resolves to `'stop'` or the signal aborts. An attempt spans the whole life of
 * a connection: `'again'` says that it took long, so that the next one follows at once and waits start from the bottom; a
 * rejection says that it was over soon, and the next attempt waits longer.
 *
 * Keeps the process alive, as an open connection does. Resolves when it is over; never rejects.
 */
export async function keepDialing(
  attempt: () => Promise<'again' | 'stop'>,
  pace: Pick<CheckedStreamOptions, 'reconnectMinMs' | 'reconnectMaxMs'>,
  signal: AbortSignal,
): Promise<void> {
  const backOff = { backoffMs: pace.reconnectMinMs, maxBackoffMs: pace.reconnectMaxMs };
  const options: Options = {
    retries: Number.POSITIVE_INFINITY,
    factor: 1,
    minTimeout: 0, // the pauses of p-retry have no jitter at their limit
    onFailedAttempt: ({ attemptNumber }) => pauseInBackground(systemClock, backOffMs(backOff, attemptNumber), signal),
    signal,
  };
  const release = holdProcess(systemClock);
  try {
    while ((await pRetry(attempt, options)) === 'again');
  } catch {
    // the signal aborted: nothing else ends endless retries
  } finally {
    release();
  }
}
