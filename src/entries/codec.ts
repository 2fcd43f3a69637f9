/**
 * Converts values to bytes and back: the {@link Codec} interface, a MessagePack codec that is safe for untrusted input,
 * and helpers for writing a custom codec.
 *
 * @module codec
 */
export type { Codec } from '../base/core/codec.js';
export { ByteReader, ByteWriter } from '../base/codec/bytes.js';
export { NotEncodableError } from '../base/codec/encode-error.js';
export { messagePackCodec, type MessagePackOptions } from '../base/codec/messagepack.js';
export { MalformedError } from '../base/core/errors.js';
