import { QuorateError } from './errors.js';
import { warnOnce as warnProcessOnce, type WarnOnce } from './report.js';
import { isGenerator } from './returned.js';

/** A deletion, or a write that is repeated or out of date, may rightly be answered with these. */
const AMBIGUOUS_STATUSES: readonly number[] = [400, 404, 409, 410, 412, 422];

function isFailedWrite(status: number): boolean {
  return status >= 400 && !AMBIGUOUS_STATUSES.includes(status);
}

/**
 * Returns an answer that counts as a success, unless it is an HTTP error: `fetch` resolves for every status.
 *
 * @param name - the user's function that gave the answer
 * @throws QuorateError with code `not-received`, whose `cause` is the response
 */
export function checkResponse<Answer>(
  name: string,
  answer: Answer,
  isFailure = isFailedWrite,
  warnOnce = warnProcessOnce,
): Answer {
  if (answer instanceof Error) warnOfSuccess(name, 'an error', 'throw it');
  if (typeof answer === 'function' || isGenerator(answer))
    warnOfSuccess(name, 'a function or generator', 'its body never runs here, so return the promise of the work');
  if (!isResponse(answer) || answer.ok) return answer;
  const { status } = answer;
  const message = `${name} was answered with HTTP status ${status}`;
  if (isFailure(status))
    throw new QuorateError('not-received', message, { cause: answer, outcome: status < 500 ? 'failed' : 'unknown' });
  const remedy = `check the status in ${name}, and throw or return the body`;
  warnOnce(message, 'invalid-option', () => `${message}, which counts as a success; ${remedy}`);
  return answer;
}

/** Warns if what a handler returned suggests that its work is not done. That is a guess, so it still counts as a success. */
export function warnIfUndone(name: string, returned: unknown, warnOnce?: WarnOnce): void {
  if (returned !== undefined) checkResponse(name, returned, () => false, warnOnce);
}

/** Also recognises the responses of packages such as undici, which `instanceof` does not. */
function isResponse(value: unknown): value is Response {
  return Object.prototype.toString.call(value) === '[object Response]';
}

/** Warns of a function that seems to lack its `return`. It is not refused, since it may have done its work at once. */
export function expectPromise<Value>(name: string, returned: Value): Value {
  if (returned === undefined) warnOfSuccess(name, 'no promise', 'return the promise of its work');
  return returned;
}

/** Warns once of a result that counts as a success, although it may mean a failure. */
export function warnOfSuccess(name: string, returned: string, remedy: string): void {
  const message = `${name} returned ${returned}, which counts as a success; ${remedy}`;
  warnProcessOnce(message, 'invalid-option', () => message);
}
