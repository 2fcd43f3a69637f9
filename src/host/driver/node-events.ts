/** Helpers for reporting the errors of a cluster node. */
import { callListeners } from '../../core/call-listener.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { isError } from '../../core/reason.ts';
import { type LogOptions, Reporter } from '../../core/report.ts';

export { callListeners };

/**
 * Emits the error that stopped a node. Without a listener, `onError` gets the error, and it then becomes an uncaught
 * exception, as an `error` event of Node.js does. An error that only says that something under the node was closed first
 * is merely reported.
 */
export function emitFailure(
  error: unknown,
  emit: () => boolean,
  onError?: (error: unknown) => void,
  logging: LogOptions = {},
): void {
  callListeners(() => emit() || throwFailure(error, onError, logging));
}

/** Handles a node's failure for which the program has no listener. See {@link emitFailure}. */
export function throwFailure(error: unknown, onError?: (error: unknown) => void, logging: LogOptions = {}): void {
  if (isQuorateError(error, 'closed')) return (onError ?? new Reporter(logging).failures('the node has failed'))(error);
  callListeners(() => onError?.(error));
  throw error;
}

/** The error that rejects pending calls when the node fails. Code `node-failed`, outcome `unknown`. */
export function nodeFailedError(error: unknown): QuorateError {
  const why = isError(error) ? error.message : String(error);
  const remedy = isQuorateError(error) ? '' : '; restart this server'; // a QuorateError names its own remedy
  const message = `the node has failed: ${why}${remedy}`;
  return new QuorateError('node-failed', message, { cause: error, outcome: 'unknown' });
}

/** Whether this error of a background call is normal in a healthy cluster, as when a member is down or closing. */
export function isExpectedError(error: unknown): boolean {
  const { duration, kind } = meaningOf(error);
  return duration === 'temporary' || kind === 'stopped' || kind === 'outdated';
}
