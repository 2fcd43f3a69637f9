import { describeValue, QuorateError } from '../../core/errors.ts';
import { isErrorStatus, responseStatusOf } from '../../core/http-status.ts';
import { isError } from '../../core/reason.ts';
import { failedStatusOf } from '../../core/response.ts';

/**
 * Returns the failure that a user's check reports through its result instead of by throwing, or `null`.
 *
 * @param name - the option that holds the check
 */
export function failureFromResult(name: string, result: unknown): Error | null {
  if (isError(result)) return result;
  const { ok, healthy } = Object(result) as Readonly<Record<string, unknown>>;
  const status = responseStatusOf(result);
  const hasFailedStatus = isErrorStatus(status) || failedStatusOf(result) !== undefined;
  if (result !== false && ok !== false && healthy !== false && !hasFailedStatus) return null;
  const returned = typeof status === 'number' ? `status ${status}` : describeValue(result);
  return new QuorateError('health-check-failed', `${name} returned ${returned}`);
}
