import { isServerFailure, isUnavailable } from './http-status.js';

/** Statuses that can be a correct response to a deletion, or to a duplicate or outdated write. */
const AMBIGUOUS_STATUSES: readonly number[] = [400, 404, 409, 410, 412, 422];

/**
 * `fetch` resolves for every status. This table says which statuses each component counts as a failure, when a user's
 * function returns a `Response` that is not `ok`. Compatibility: programs rely on the differences. The guides teach
 * throwing instead.
 */
export const IS_FAILURE_STATUS = {
  /**
   * The caller of `gather` can handle other statuses itself. A member that denies access does not count as having
   * responded.
   */
  gather: (status: number): boolean => isUnavailable(status) || [401, 403, 407].includes(status),
  /** Read repair and hinted handoff. */
  repair: (status: number): boolean => status >= 400 && !AMBIGUOUS_STATUSES.includes(status),
  /** Retries, circuit breakers and limiters. Any other status would recur on a retry, even with a healthy server. */
  policy: (status: number): boolean => isUnavailable(status) && status !== 505,
  /** A server that answers 404 or 429 is alive. */
  healthCheck: isServerFailure,
  /** Saga steps, branches and messages. */
  transaction: (): boolean => true,
  /** Handlers of jobs and stream records, which fail only by throwing. */
  handler: (): boolean => false,
};

/** Whether a value is a `Response` that is not `ok`, from `fetch` or from a package such as undici or node-fetch. */
export function isErrorResponse(value: unknown): value is Response {
  const response = value as Partial<Response> | null | undefined;
  return response?.ok === false && typeof response.headers?.get === 'function';
}

/** Whether a user's function has returned a `Response` that the given component counts as a failure. */
export function isFailedResponse(value: unknown, component: keyof typeof IS_FAILURE_STATUS): value is Response {
  return isErrorResponse(value) && IS_FAILURE_STATUS[component](value.status);
}
