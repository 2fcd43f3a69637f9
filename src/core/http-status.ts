/**
 * Reads `status` or `statusCode` from an HTTP response of `fetch`, `node:http` or another client. The result is not
 * validated.
 */
export function responseStatusOf(value: unknown): unknown {
  type MaybeResponse = { readonly status?: unknown; readonly statusCode?: unknown } | null | undefined;
  return (value as MaybeResponse)?.status ?? (value as MaybeResponse)?.statusCode;
}

/** Whether a value is an HTTP status from 400 to 599. */
export function isErrorStatus(value: unknown): value is number {
  return typeof value === 'number' && value >= 400 && value < 600;
}

/** Whether a status indicates a server failure. 501 does not: a healthy server returns it for an unknown method. */
export function isServerFailure(status: number): boolean {
  return status >= 500 && status !== 501;
}

/** Whether a status means that the server could not handle the request at this time. */
export function isUnavailable(status: number): boolean {
  return status === 408 || status === 429 || isServerFailure(status);
}
