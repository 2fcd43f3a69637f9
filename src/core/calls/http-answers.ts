/**
 * Lets resilience policies recognise HTTP failures, whether a task returns a failed `Response` or its HTTP client
 * throws.
 */
import type { Clock } from '../clock.ts';
import { isUnavailable, responseStatusOf } from '../http-status.ts';
import { isError, causesOf, retryAfterOf } from '../reason.ts';
import { failedStatusOf, retryAfterHeaderOf } from '../response.ts';
import { parseRetryAfter } from '../system.ts';

/** Policies count only temporary errors as failures. Any other status would recur, even with a healthy server. */
export const isTemporaryStatus = (status: number): boolean => isUnavailable(status) && status !== 505;

/** The body of a response: a web stream or a Node.js stream. */
interface Body {
  cancel?(): Promise<void>;
  on?(event: 'error', listener: () => void): { destroy(): void };
}

/** An error with the `response` field that HTTP clients such as axios, got and ky add. */
interface HttpError extends Error {
  readonly response?: unknown;
}

/**
 * Wraps a failed `Response` that a task returned, so that policies can classify it like an error. It is never thrown.
 */
export class ReturnedFailure extends Error {
  declare readonly status: number;
  declare readonly response: unknown;

  constructor(status: number, response: unknown) {
    super(`the server answered with status ${status}`);
    this.status = status;
    this.response = response;
  }
}

/** The failure that a task has returned: an `Error` as it is, or a {@link ReturnedFailure} for a failed response. */
export function returnedFailureOf(result: unknown): Error | undefined {
  if (isError(result)) return result;
  const status = failedStatusOf(result);
  return status !== undefined && isTemporaryStatus(status) ? new ReturnedFailure(status, result) : undefined;
}

/** Runs a user's classifier on a task's result. If it throws, nobody gets the result, so its connection is freed. */
export function classifyResult<T>(result: unknown, classify: () => T): T {
  try {
    return classify();
  } catch (error) {
    discard(result);
    throw error;
  }
}

/** Frees the connection of a `Response` that nobody will read. */
export function discard(response: unknown): void {
  if (failedStatusOf(response) === undefined) return;
  discardBody((response as { readonly body?: Body | null }).body ?? (response as Body)); // `node:http` has no `body`
}

/** Cancels a web stream, or destroys a Node.js stream, such as the body from node-fetch. */
export function discardBody(body: Body | null): void {
  body?.cancel?.().catch(() => {}); // rejects if the body was already read
  body?.on?.('error', () => {}).destroy();
}

/** The HTTP status from 300 to 599 that an error or one of its causes has. */
export function statusOf(error: unknown): number | undefined {
  return (causesOf(error) as HttpError[])
    .map((cause) => responseStatusOf(cause.response) ?? responseStatusOf(cause))
    .find((status): status is number => typeof status === 'number' && status >= 300 && status < 600);
}

/** How long an error asks its caller to wait, by `retryAfterMs` or by the header `Retry-After`; 0 if it does not. */
export function requestedWaitOf(error: unknown, clock: Clock): number {
  const header = (causesOf(error) as HttpError[])
    .map((cause) => retryAfterHeaderOf(cause.response ?? cause))
    .find((text) => text !== '');
  return retryAfterOf(error) ?? parseRetryAfter(header ?? '', clock) ?? 0;
}
