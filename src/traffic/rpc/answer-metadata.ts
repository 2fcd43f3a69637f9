import { isInstance } from '../../core/copies.ts';
import { ServedCall, type CallContext } from './call-context.ts';
import { checkEntry, type AnswerMetadata } from './metadata.ts';

/**
 * Returns the response metadata of a call, for a handler or middleware to fill in:
 * `answerMetadata(context).trailers['cost'] = '3'`. gRPC and Connect send it to the caller. Plain HTTP sends
 * only the headers. An invalid name or value fails the call with `internal`.
 */
export function answerMetadata(context: CallContext): AnswerMetadata {
  return (isInstance(context, ServedCall) ? context.answerMetadata : undefined) ?? { headers: {}, trailers: {} };
}

/**
 * Adds a `Set-Cookie` header to the response, even if the call then fails:
 * `setCookie(context, 'theme=dark; Path=/')`. Call it once for each cookie. Has no effect over a transport.
 *
 * @throws InvalidOptionError if the cookie is not printable ASCII
 */
export function setCookie(context: CallContext, cookie: string): void {
  checkEntry('set-cookie', cookie);
  if (isInstance(context, ServedCall)) context.setCookie(cookie);
}

/**
 * Sends the response headers of a streaming call at once, without waiting for the first item. Headers that are set
 * afterwards are not sent. Has an effect only over gRPC and Connect.
 *
 * @throws RequestError with code `internal` if a header is not valid
 */
export function sendHeaders(context: CallContext): void {
  if (isInstance(context, ServedCall)) context.streams?.sendHeaders?.();
}
