/**
 * Interprets the return values of user-supplied health checks, which may signal a failure by returning `false`, an
 * error or an HTTP response instead of throwing.
 */
import { describeValue, QuorateError } from '../../base/core/errors.ts';
import { isErrorStatus, responseStatusOf } from '../../base/core/http-status.ts';
import { isError } from '../../base/core/reason.ts';
import type { WarnOnce } from '../../base/core/report.ts';
import { IS_FAILURE_STATUS } from '../../base/core/response.ts';
import { numberSource } from '../../base/core/callback-results.ts';
import { systemRandom } from '../../base/core/system.ts';

/** Strings that probably mean "unhealthy". */
const UNHEALTHY_WORDS = /^(false|down|unhealthy|error|fail(ed)?)$/i;

/**
 * Returns the failure that a user's check signals through its result instead of by throwing, or `null`. Compatibility:
 * existing checks may return an incidental value, so an ambiguous result such as `null`, 0 or "down" counts as healthy
 * and only causes a warning.
 *
 * @param name - the option that holds the check
 */
export function failureFromResult(name: string, result: unknown, warnOnce: WarnOnce): Error | null {
  if (isError(result)) return result;
  const { ok, healthy } = Object(result) as Readonly<Record<string, unknown>>;
  const status = responseStatusOf(result);
  const isResponse = isErrorStatus(status);
  const message = `${name} returned ${isResponse ? `status ${status}` : describeValue(result)}`;
  const isUnhealthy = result === false || healthy === false || (ok === false && typeof status !== 'number');
  if (isUnhealthy || (isResponse && IS_FAILURE_STATUS.healthCheck(status)))
    return new QuorateError('health-check-failed', message);
  if (looksUnhealthy(status ?? result))
    warnOnce(name, 'invalid-option', () => `${message}, which counts as healthy; return true or false from isHealthy`);
  return null;
}

/**
 * Creates a function that interprets the results of one `check` function, across all servers. Compatibility: `false`
 * counts as a failure only after the check has passed with some other result, because a check written as
 * `!response.ok && fail()` returns `false` for every healthy server.
 */
export function createResultInterpreter(warnOnce: WarnOnce): (result: unknown) => Error | null {
  let hasPassed = false;
  return (result) => {
    if (result === false && !hasPassed) {
      const message =
        'check returned false, which counts as healthy until it has returned true once; throw to fail, or use isHealthy';
      warnOnce(message, 'invalid-option', () => message);
      return null;
    }
    const failure = failureFromResult('check', result, warnOnce);
    hasPassed ||= failure === null;
    return failure;
  };
}

function looksUnhealthy(value: unknown): boolean {
  if (typeof value === 'string') return UNHEALTHY_WORDS.test(value);
  return value === null || value === 0 || typeof value === 'function' || isErrorStatus(value);
}

/**
 * Validates the `random` option, and wraps it to return 0.5 in place of NaN. A delay of NaN would fire at once and
 * flood the servers with requests.
 */
export function checkRandom(option: (() => number) | undefined): () => number {
  const random = numberSource('random', option, systemRandom);
  return () => {
    const value = random();
    return Number.isNaN(value) ? 0.5 : value;
  };
}
