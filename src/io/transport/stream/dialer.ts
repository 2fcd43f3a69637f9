/** The reconnect loop of the TCP and WebSocket transports. */
import pRetry, { type Options } from 'p-retry';
import { systemClock } from '../../../base/core/system.js';
import { backOffMs, holdProcess, sleepInBackground } from '../../../base/waiting/index.js';
import type { CheckedStreamOptions } from './options.js';

/**
 * Calls `attempt` repeatedly until it resolves to `'stop'` or the signal aborts. An attempt lasts as long as its
 * connection. `'again'` means that the connection was long-lived: redial at once and reset the backoff. A rejection
 * means that it ended quickly: increase the backoff.
 *
 * Keeps the process alive, as an open connection does. Never rejects.
 */
export async function keepDialing(
  attempt: () => Promise<'again' | 'stop'>,
  limits: Pick<CheckedStreamOptions, 'reconnectMinMs' | 'reconnectMaxMs'>,
  signal: AbortSignal,
): Promise<void> {
  const backOff = { backoffMs: limits.reconnectMinMs, maxBackoffMs: limits.reconnectMaxMs };
  const options: Options = {
    retries: Number.POSITIVE_INFINITY,
    factor: 1,
    minTimeout: 0, // back off in `onFailedAttempt`: p-retry's own backoff has no jitter at its cap
    onFailedAttempt: ({ attemptNumber }) => sleepInBackground(systemClock, backOffMs(backOff, attemptNumber), signal),
    signal,
  };
  const release = holdProcess(systemClock);
  try {
    while ((await pRetry(attempt, options)) === 'again');
  } catch {
    // The retries are unlimited, so `pRetry` rejects only when the signal aborts.
  } finally {
    release();
  }
}
