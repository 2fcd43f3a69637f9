import { isQuorateError, type Clock, type QuorateError } from '../core/index.js';
import { holdProcess, pauseInBackground } from '../waiting/index.js';
import { noteAttempt } from './setbacks.js';

const MIN_PAUSE_MS = 50;
/** The longest pause between two attempts of a call: it goes on at most this long after an outage. The same as for sessions. */
const MAX_PAUSE_MS = 1000;
/** Work in the background, which reports each failure. */
const MAX_BACKGROUND_PAUSE_MS = 5000;

function pauseMs(failures: number, mostMs: number): number {
  return Math.min(MIN_PAUSE_MS * 2 ** failures, mostMs);
}

/** Errors that may be over soon. */
const PASSING: ReadonlySet<string> = new Set([
  'unavailable',
  'timeout',
  'overloaded',
  // Of members of an embedded store.
  'not-leader',
  'unreachable',
  'connection-lost',
  'not-served',
  'node-failed',
]);

/** Waits before the next attempt, and keeps the process alive. @throws the error when it would come again, or the reason of the signal */
export async function pauseAfter(
  error: unknown,
  failures: number,
  clock: Clock,
  signal: AbortSignal | undefined,
): Promise<void> {
  signal?.throwIfAborted();
  if (!isQuorateError(error) || !PASSING.has(error.code)) throw error;
  noteAttempt(signal, error);
  const release = holdProcess(clock);
  await pauseInBackground(clock, pauseMs(failures, MAX_PAUSE_MS), signal);
  release();
  signal?.throwIfAborted();
}

/**
 * Tries until it succeeds, fails for good, or the signal aborts.
 *
 * @param isFinal - which errors are thrown though they may pass
 */
export async function persist<Result>(
  clock: Clock,
  signal: AbortSignal | undefined,
  attempt: () => Promise<Result>,
  isFinal?: (error: QuorateError) => boolean,
): Promise<Result> {
  for (let failures = 0; ; failures++) {
    try {
      const result = await attempt();
      noteAttempt(signal);
      return result;
    } catch (error) {
      if (isQuorateError(error) && isFinal?.(error) === true) throw error;
      await pauseAfter(error, failures, clock, signal);
    }
  }
}

/**
 * Tries until it succeeds, whatever goes wrong, and reports each error: for work in the background.
 *
 * @throws the reason of the signal; ClosedError
 */
export async function insist<Result>(
  clock: Clock,
  signal: AbortSignal,
  onError: (error: unknown) => void,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (let failures = 0; ; failures++) {
    try {
      return await attempt();
    } catch (error) {
      signal.throwIfAborted();
      if (isQuorateError(error, 'closed')) throw error;
      onError(error);
      await pauseInBackground(clock, pauseMs(failures, MAX_BACKGROUND_PAUSE_MS), signal);
      signal.throwIfAborted();
    }
  }
}
