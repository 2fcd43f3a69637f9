import { tell } from '../../base/core/call-listener.js';
import { meaningOf } from '../../base/core/error-meaning.js';
import { isQuorateError, QuorateError } from '../../base/core/errors.js';

export { tell };

/**
 * Emits the error that stopped a node. If there is no listener, `onError` gets the error. If there is no `onError`
 * either, the error becomes an uncaught exception.
 */
export function tellFailure(error: unknown, emit: () => boolean, onError?: (error: unknown) => void): void {
  tell(() => {
    if (emit()) return;
    if (!onError) throw error;
    onError(error);
  });
}

/** What calls under way reject with when the node is over. Code `node-failed`, outcome `unknown`. */
export function nodeFailedError(error: unknown): QuorateError {
  const why = error instanceof Error ? error.message : String(error);
  const remedy = isQuorateError(error) ? '' : '; restart this server'; // ours say themselves what to do
  const message = `the node has failed: ${why}${remedy}`;
  return new QuorateError('node-failed', message, { cause: error, outcome: 'unknown' });
}

/** Whether a call in the background may fail like this in a healthy cluster: a member is away, or is being closed. */
export function isRoutine(error: unknown): boolean {
  const { duration, kind } = meaningOf(error);
  return duration === 'temporary' || kind === 'stopped' || kind === 'outdated';
}
