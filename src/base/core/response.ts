/**
 * Recognizes a failure that a user's callback returns instead of throwing. That happens easily with `fetch`, which
 * resolves for every HTTP status.
 */
import { QuorateError } from './errors.ts';
import { isError } from './reason.ts';

/** Whether a value is a `Response` that is not `ok`, from `fetch` or from a package such as undici or node-fetch. */
export function isErrorResponse(value: unknown): value is Response {
  type MaybeResponse = Partial<Response> | null | undefined;
  return (value as MaybeResponse)?.ok === false && typeof (value as Partial<Response>).headers?.get === 'function';
}

/**
 * Throws if a callback has returned an `Error`, or a `Response` that is not `ok`.
 *
 * @param name - the name of the callback, for the error message
 * @throws the returned error; QuorateError with code `not-received`, whose `cause` is the response
 */
export function throwIfFailure(name: string, result: unknown): void {
  if (isError(result)) throw result;
  if (!isErrorResponse(result)) return;
  const { status } = result;
  const outcome = status >= 400 && status < 500 ? 'failed' : 'unknown';
  throw new QuorateError('not-received', `${name} was answered with HTTP status ${status}`, { cause: result, outcome });
}
