import { ServedCall, type CallContext } from './call-context.js';
import type { AnswerMetadata } from './metadata.js';

/**
 * The metadata that a handler or middleware sends back: `answerMetadata(context).trailers['cost'] = '3'`. gRPC and Connect carry it, and
 * other ways of calling drop it.
 */
export function answerMetadata(context: CallContext): AnswerMetadata {
  return (context instanceof ServedCall ? context.answerMetadata : undefined) ?? { headers: {}, trailers: {} };
}
