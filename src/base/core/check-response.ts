import { QuorateError } from './errors.js';
import { warnOnce as warnProcessOnce, type WarnOnce } from './report.js';
import { IS_FAILURE_STATUS, isErrorResponse } from './response.js';

/** The statuses that a healthy replica returns for a missing key, an unchanged value or an outdated write. */
const REPLICA_STATUSES: readonly number[] = [304, 404, 409, 410, 412];

/**
 * Checks the result of a user's callback. Throws for an HTTP status that the calling `component` treats as a failure.
 * Warns of a returned Error, or of an unexpected status that counts as a success.
 *
 * @param name - the name of the callback, for messages
 * @throws QuorateError with code `not-received`, whose `cause` is the response
 */
export function checkResponse(
  name: string,
  result: unknown,
  component: keyof typeof IS_FAILURE_STATUS = 'repair',
  warnOnce = warnProcessOnce,
): void {
  const warnOfSuccess = (problem: string, remedy: string): void =>
    warnOnce(problem, 'invalid-option', () => `${problem}, which counts as a success; ${remedy}`);
  if (result instanceof Error) warnOfSuccess(`${name} returned an error`, 'throw it');
  if (!isErrorResponse(result)) return;
  const { status } = result;
  const message = `${name} was answered with HTTP status ${status}`;
  if (IS_FAILURE_STATUS[component](status))
    throw new QuorateError('not-received', message, { cause: result, outcome: status < 500 ? 'failed' : 'unknown' });
  if (component !== 'handler' && REPLICA_STATUSES.includes(status)) return;
  warnOfSuccess(message, `check the status in ${name}, and throw or return the body`);
}

/** Warns if a handler has returned an error or an error response, since only throwing fails it. */
export function warnIfErrorReturned(name: string, returned: unknown, warnOnce?: WarnOnce): void {
  if (returned !== undefined) checkResponse(name, returned, 'handler', warnOnce);
}
