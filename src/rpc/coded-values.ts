import { isBytes, isQuorateError, MalformedError, reasonOf, type Codec } from '../core/index.js';
import { notEncodable } from './errors.js';

/** A value as a codec writes it; `null` stays what it is, also for codecs without it. */
export function encodeValue(codec: Codec, value: unknown): Uint8Array | null {
  return value === undefined || value === null ? null : codec.encode(value);
}

/** @throws MalformedError */
export function decodeValue(codec: Codec, value: unknown): unknown {
  if (value === null) return null;
  if (!isBytes(value)) throw new MalformedError('a value that a codec wrote must be bytes');
  try {
    return codec.decode(value);
  } catch (cause) {
    throw isQuorateError(cause)
      ? cause
      : new MalformedError(`the codec cannot read the value: ${reasonOf(cause)}`, { cause });
  }
}

/** The output of a handler for the client. It has happened, also when it cannot be sent. */
export function encodeOutput(codec: Codec, output: unknown): unknown {
  try {
    return encodeValue(codec, output);
  } catch (cause) {
    throw notEncodable('the codec', cause);
  }
}

/** The output of a server. The call has happened, also when the answer cannot be read. */
export function decodeOutput(codec: Codec, output: unknown): unknown {
  try {
    return decodeValue(codec, output);
  } catch (cause) {
    const message = `the answer cannot be read: ${(cause as Error).message}`;
    throw new MalformedError(message, { outcome: 'unknown', cause });
  }
}
