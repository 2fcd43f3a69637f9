import { isInstance } from '../../base/core/copies.js';
import { ServedCall, type CallContext } from './call-context.js';
import type { AnswerMetadata } from './metadata.js';

/**
 * Returns the response metadata of a call, for a handler or middleware to fill in:
 * `answerMetadata(context).trailers['cost'] = '3'`. Only gRPC and Connect send it to the caller.
 */
export function answerMetadata(context: CallContext): AnswerMetadata {
  return (isInstance(context, ServedCall) ? context.answerMetadata : undefined) ?? { headers: {}, trailers: {} };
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
