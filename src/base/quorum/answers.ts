import { QuorateError } from '../core/errors.js';
import { warnOnce } from '../core/report.js';

/** A read, a deletion or a repeated write may rightly be answered with these. */
const AMBIGUOUS_STATUSES: readonly number[] = [404, 409, 410, 412];

/**
 * Returns an answer that counts as a success, unless it is an HTTP error: `fetch` resolves for every status.
 *
 * @param name - the user's function that gave the answer
 * @throws QuorateError with code `not-received`, whose `cause` is the response
 */
export function checkResponse<Answer>(name: string, answer: Answer): Answer {
  if (!isResponse(answer) || answer.ok) return answer;
  const { status } = answer;
  const message = `${name} was answered with HTTP status ${status}`;
  if (status >= 400 && !AMBIGUOUS_STATUSES.includes(status))
    throw new QuorateError('not-received', message, { cause: answer, outcome: status < 500 ? 'failed' : 'unknown' });
  const remedy = `check the status in ${name}, and throw or return the body`;
  warnOnce(message, 'invalid-option', () => `${message}, which counts as a success; ${remedy}`);
  return answer;
}

/** Also recognises the responses of packages such as undici, which `instanceof` does not. */
function isResponse(value: unknown): value is Response {
  return Object.prototype.toString.call(value) === '[object Response]';
}

/** Warns of a function that seems to lack its `return`. It is not refused, since it may have done its work at once. */
export function expectPromise<Value>(name: string, returned: Value): Value {
  if (returned !== undefined) return returned;
  const message = `${name} returned no promise, which counts as an immediate success; return the promise of its work`;
  warnOnce(message, 'invalid-option', () => message);
  return returned;
}
