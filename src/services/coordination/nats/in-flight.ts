import type { Clock } from '../../../core/clock.ts';
import { sleep } from '../../../core/waiting/index.ts';
import { isJetStreamError } from './errors.ts';

/** The longest pause before another attempt, in milliseconds. All pauses together take about twice as long. */
const MAX_PAUSE_MS = 256;

/**
 * Repeats a write while the leader refuses it because it is still replicating another write with the same key or id.
 * Once that write is stored, the leader gives a definite answer.
 */
export async function retryWhileInFlight<Result>(
  clock: Clock,
  signal: AbortSignal | undefined,
  write: () => Promise<Result>,
): Promise<Result> {
  for (let pauseMs = 1; ; pauseMs *= 2) {
    try {
      return await write();
    } catch (error) {
      if (pauseMs > MAX_PAUSE_MS || !isJetStreamError(error, 'in-flight')) throw error;
    }
    await sleep(clock, pauseMs, signal);
  }
}
