import { decodeContext, type CausalContext } from '../../../clock/context.ts';
import { compareBytes, copyBytes } from '../../../core/bytes.ts';

const MIN_CACHED_BYTES = 1024;

let lastDecoded: { readonly bytes: Uint8Array; readonly context: CausalContext } | undefined;

/**
 * Decodes the causal context (the set of writes that a peer has seen) from a message. The last large result is cached,
 * so callers must not modify it. Caching pays off because a context grows with every restart of a replica, and peers
 * that are in sync all send the same bytes.
 */
export function decodePeerContext(bytes: Uint8Array): CausalContext {
  if (bytes.length < MIN_CACHED_BYTES) return decodeContext(bytes);
  if (lastDecoded === undefined || compareBytes(lastDecoded.bytes, bytes) !== 0)
    lastDecoded = { context: decodeContext(bytes), bytes: copyBytes(bytes) };
  return lastDecoded.context;
}
