/** The status of a response of `fetch`, `node:http` or another client. Other values may have anything there. */
export function statusIn(value: unknown): unknown {
  const response = value as { readonly status?: unknown; readonly statusCode?: unknown } | null | undefined;
  return response?.status ?? response?.statusCode;
}

/** Whether a value is an HTTP status from 400 to 599. */
export function isErrorStatus(value: unknown): value is number {
  return typeof value === 'number' && value >= 400 && value < 600;
}

/** Whether the server has failed. A healthy one answers 501 to a method that it does not know. */
export function isServerFailure(status: number): boolean {
  return status >= 500 && status !== 501;
}

/** Whether the server could not handle the request now, so that this status is no answer to it. */
export function isUnavailable(status: number): boolean {
  return status === 408 || status === 429 || isServerFailure(status);
}
