import { describeValue, QuorateError } from '../../base/core/errors.js';
import { isErrorStatus, statusIn } from '../../base/core/http-status.js';
import type { WarnOnce } from '../../base/core/report.js';
import { FAILS } from '../../base/core/response.js';
import { numberSource } from '../../base/core/returned.js';
import { systemRandom } from '../../base/core/system.js';

/** Strings that probably mean "unhealthy". */
const BAD_NEWS = /^(false|down|unhealthy|error|fail(ed)?)$/i;

/**
 * Returns the failure that a user's check signals through its result instead of by throwing, or `null`. Compatibility:
 * checks may return whatever their last call did, so a result that only looks bad passes with a warning.
 *
 * @param name - the option that holds the check
 */
export function failureIn(name: string, answer: unknown, warnOnce: WarnOnce): Error | null {
  if (answer instanceof Error) return answer;
  const { ok, healthy } = Object(answer) as Readonly<Record<string, unknown>>;
  const status = statusIn(answer);
  const isResponse = isErrorStatus(status);
  const says = `${name} returned ${isResponse ? `status ${status}` : describeValue(answer)}`;
  const isNo = answer === false || healthy === false || (ok === false && typeof status !== 'number');
  if (isNo || (isResponse && FAILS.healthCheck(status))) return new QuorateError('health-check-failed', says);
  if (looksBad(status ?? answer))
    warnOnce(name, 'invalid-option', () => `${says}, which counts as healthy; return true or false from isHealthy`);
  return null;
}

/**
 * Reads the results of one `check`, for all its servers. Compatibility: `false` fails only after the check has passed
 * with another result, since `!response.ok && fail()` gives `false` for every healthy server.
 */
export function resultReader(warnOnce: WarnOnce): (answer: unknown) => Error | null {
  let hasPassed = false;
  return (answer) => {
    if (answer === false && !hasPassed) {
      const message =
        'check returned false, which counts as healthy until it has returned true once; throw to fail, or use isHealthy';
      warnOnce(message, 'invalid-option', () => message);
      return null;
    }
    const failure = failureIn('check', answer, warnOnce);
    hasPassed ||= failure === null;
    return failure;
  };
}

function looksBad(value: unknown): boolean {
  if (typeof value === 'string') return BAD_NEWS.test(value);
  return value === null || value === 0 || typeof value === 'function' || isErrorStatus(value);
}

/** Validates the `random` option and each of its results, because a delay of NaN would flood the servers. */
export function checkRandom(option: (() => number) | undefined): () => number {
  const random = numberSource('random', option, systemRandom);
  return () => {
    const drawn = random();
    return Number.isNaN(drawn) ? 0.5 : drawn;
  };
}
