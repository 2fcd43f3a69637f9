/**
 * Detects user callbacks that return a failure instead of throwing it. This is an easy mistake with `fetch`, which
 * resolves even if the HTTP status is an error.
 */
import { QuorateError } from './errors.ts';
import { isError } from './reason.ts';
import { warnOnce as warnProcessOnce, type WarnOnce } from './report.ts';
import { IS_FAILURE_STATUS, isErrorResponse } from './response.ts';

/**
 * The statuses that a healthy replica returns for a missing key, an unchanged value or an outdated write. They cause no
 * warning in callbacks that talk to a replica.
 */
const EXPECTED_REPLICA_STATUSES: readonly number[] = [304, 404, 409, 410, 412];

/**
 * Throws if a callback's result is an HTTP response with a failure status. A returned Error, or any other unexpected
 * error status, counts as a success and only causes a warning.
 *
 * @param name - the name of the callback, for messages
 * @param component - the part of the library that ran the callback; it determines which statuses are failures
 * @throws QuorateError with code `not-received`, whose `cause` is the response
 */
export function checkResponse(
  name: string,
  result: unknown,
  component: keyof typeof IS_FAILURE_STATUS = 'repair',
  warnOnce = warnProcessOnce,
): void {
  const warnTreatedAsSuccess = (problem: string, remedy: string): void =>
    warnOnce(problem, 'invalid-option', () => `${problem}, which counts as a success; ${remedy}`);
  if (isError(result)) warnTreatedAsSuccess(`${name} returned an error`, 'throw it');
  if (!isErrorResponse(result)) return;
  const { status } = result;
  const message = `${name} was answered with HTTP status ${status}`;
  if (IS_FAILURE_STATUS[component](status))
    throw new QuorateError('not-received', message, { cause: result, outcome: status < 500 ? 'failed' : 'unknown' });
  if (component !== 'handler' && EXPECTED_REPLICA_STATUSES.includes(status)) return;
  warnTreatedAsSuccess(message, `check the status in ${name}, and throw or return the body`);
}

/**
 * Warns if a handler returned an Error or an HTTP error response. That is probably a mistake, because a handler only
 * counts as failed if it throws.
 */
export function warnIfErrorReturned(name: string, returned: unknown, warnOnce?: WarnOnce): void {
  if (returned !== undefined) checkResponse(name, returned, 'handler', warnOnce);
}
