/**
 * Lets resilience policies recognise HTTP failures, whether a task returns a failed `Response` or its HTTP client
 * throws.
 */
import type { Clock } from '../../base/core/clock.ts';
import { isUnavailable, isErrorStatus, responseStatusOf } from '../../base/core/http-status.ts';
import { causesOf, retryAfterOf } from '../../base/core/reason.ts';
import { warnOnce } from '../../base/core/report.ts';
import { isErrorResponse } from '../../base/core/response.ts';
import { parseRetryAfter } from '../../base/core/system.ts';

/** Policies count only temporary errors as failures. Any other status would recur, even with a healthy server. */
const isTemporaryStatus = (status: number): boolean => isUnavailable(status) && status !== 505;

/** The fields used from a `Response`, including responses from `undici` and `node-fetch`. */
interface HttpResponse {
  readonly headers?: { get?(name: string): unknown; readonly 'retry-after'?: unknown };
  readonly body?: { cancel?(): Promise<void>; destroy?(): void } | null;
}

/** An error with the `response` field that HTTP clients such as axios, got and ky add. */
interface HttpError extends Error {
  readonly response?: HttpResponse | null;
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

/** Returns a {@link ReturnedFailure} if the result is a failed `Response`, otherwise `undefined`. */
export function responseFailureOf(result: unknown): ReturnedFailure | undefined {
  return isErrorResponse(result) && isTemporaryStatus(result.status)
    ? new ReturnedFailure(result.status, result)
    : undefined;
}

/**
 * Runs a user's classifier on a {@link ReturnedFailure}. A classifier written for thrown errors may throw, for example
 * on `error.cause.code`. In that case this function warns and returns `undefined`, so the caller still gets its
 * `Response`.
 */
export function tryClassify<T>(judge: () => T): T | undefined {
  try {
    return judge();
  } catch {
    const remedy = 'let it accept errors with only status and response';
    warnOnce(remedy, 'invalid-option', () => `an error predicate threw for a Response; ${remedy}`);
    return undefined;
  }
}

/** Frees the connection of a `Response` that nobody will read. */
export function discard(response: unknown): void {
  const body = (response as HttpResponse | undefined)?.body;
  body?.cancel?.().catch(() => {}); // rejects if the task has already read the body
  body?.destroy?.();
}

/** The HTTP status from 400 to 599 that an error or one of its causes has. */
export function statusOf(error: unknown): number | undefined {
  return (causesOf(error) as HttpError[])
    .map((cause) => responseStatusOf(cause.response) ?? responseStatusOf(cause))
    .find(isErrorStatus);
}

/** How long an error asks its caller to wait, by `retryAfterMs` or by the header `Retry-After`; 0 if it does not. */
export function requestedWaitOf(error: unknown, clock: Clock): number {
  const header = (causesOf(error) as HttpError[])
    .map(({ response }) => response?.headers)
    .map((headers) => headers?.get?.('retry-after') ?? headers?.['retry-after'])
    .find((text) => typeof text === 'string');
  return retryAfterOf(error) ?? parseRetryAfter(header ?? '', clock) ?? 0;
}
