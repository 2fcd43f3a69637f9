import { isServerFailure, isUnavailable } from './http-status.ts';

/** Statuses that can be a correct response to a deletion, or to a duplicate or outdated write. */
const AMBIGUOUS_STATUSES: readonly number[] = [400, 404, 409, 410, 412, 422];

/**
 * Retries, circuit breakers and limiters: only transient errors are failures. Any other status would recur on a retry,
 * even with a healthy server. Exported so that their bundles do not need the whole table.
 */
export const isPolicyFailure = (status: number): boolean => isUnavailable(status) && status !== 505;

/**
 * For each component, which HTTP statuses count as a failure when a user's callback returns a `Response` that is not
 * `ok` (`fetch` does not reject on error statuses). The guides recommend that callbacks throw instead.
 *
 * Compatibility: do not unify these rules, because existing programs rely on each of them.
 */
export const IS_FAILURE_STATUS = {
  /**
   * Quorum calls with `gather`: a member has failed if it is unavailable or denies access. Other statuses are left to
   * the caller.
   */
  gather: (status: number): boolean => isUnavailable(status) || [401, 403, 407].includes(status),
  /**
   * Read repair and hinted handoff: every error status is a failure, unless it can be a correct response to the write.
   */
  repair: (status: number): boolean => status >= 400 && !AMBIGUOUS_STATUSES.includes(status),
  policy: isPolicyFailure,
  /** Health checks: only server errors are failures. A server that answers 404 or 429 is alive. */
  healthCheck: isServerFailure,
  /** Saga steps, transaction branches and messages: every status that is not `ok` is a failure. */
  transaction: (): boolean => true,
  /** Handlers of jobs and stream records, which fail only by throwing. */
  handler: (): boolean => false,
};

/** Whether a value is a `Response` that is not `ok`, from `fetch` or from a package such as undici or node-fetch. */
export function isErrorResponse(value: unknown): value is Response {
  type MaybeResponse = Partial<Response> | null | undefined;
  return (value as MaybeResponse)?.ok === false && typeof (value as Partial<Response>).headers?.get === 'function';
}

/** Whether a user's function has returned a `Response` that the given component counts as a failure. */
export function isFailedResponse(value: unknown, component: keyof typeof IS_FAILURE_STATUS): value is Response {
  return isErrorResponse(value) && IS_FAILURE_STATUS[component](value.status);
}
