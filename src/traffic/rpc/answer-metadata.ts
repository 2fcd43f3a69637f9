import { ServedCall, type CallContext } from './call-context.js';
import type { AnswerMetadata } from './metadata.js';

/**
 * Returns the response metadata of a call, for a handler or middleware to fill in:
 * `answerMetadata(context).trailers['cost'] = '3'`. Only gRPC and Connect send it to the caller.
 */
export function answerMetadata(context: CallContext): AnswerMetadata {
  return (context instanceof ServedCall ? context.answerMetadata : undefined) ?? { headers: {}, trailers: {} };
}
