/**
 * The leader's result in its reply to a forwarded proposal. A follower normally uses its own result, and needs this
 * copy only if it never applies the entry itself, as when the entry arrives inside a snapshot.
 */
import { tryOrUndefined } from '../../core/callback-results.ts';
import { sizeOf } from '../../core/codec/plain-size.ts';
import { packBuffers, unpackBuffers, type TypePaths } from '../../core/codec/value-types.ts';
import { copyData } from '../../core/copy-data.ts';

/** The copy is rarely used, so a larger result is not worth its bandwidth. */
const MAX_RESULT_BYTES = 1024;
/** A codec may need several times the estimated size, as for the escapes of JSON. */
const CODEC_FACTOR = 8;

/** A result, which may be `undefined`. */
export interface PackedResult extends TypePaths {
  readonly result?: unknown;
}

/** Returns `null` unless the result is small plain data, which reaches the follower unchanged. */
export function packResult(result: unknown, maxMessageBytes: number): PackedResult | null {
  if (result === undefined) return {};
  const limit = Math.min(MAX_RESULT_BYTES, maxMessageBytes / CODEC_FACTOR);
  // A getter of the result may throw. It is copied, since the state machine may change it before the reply is sent.
  return (
    tryOrUndefined(() => (sizeOf(result, 0, limit) <= limit ? packBuffers({ result: copyData(result) }) : null)) ?? null
  );
}

/** Returns `undefined` if the reply has no valid result. */
export function unpackResult(body: unknown): PackedResult | undefined {
  if (typeof body !== 'object' || body === null) return undefined;
  return tryOrUndefined(() => (unpackBuffers(body), body));
}
