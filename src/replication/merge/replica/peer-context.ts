import { decodeContext, type CausalContext } from '../../../base/clock/context.js';
import { compareBytes, copyBytes } from '../../../base/core/bytes.js';

const MIN_CACHED_BYTES = 1024;

let last: { readonly bytes: Uint8Array; readonly context: CausalContext } | undefined;

/**
 * Decodes a context from a message. Callers must not modify it: the last large context is cached, because it names
 * every past run, and peers that are in sync all send the same bytes.
 */
export function decodePeerContext(bytes: Uint8Array): CausalContext {
  if (bytes.length < MIN_CACHED_BYTES) return decodeContext(bytes);
  if (last === undefined || compareBytes(last.bytes, bytes) !== 0)
    last = { context: decodeContext(bytes), bytes: copyBytes(bytes) };
  return last.context;
}
