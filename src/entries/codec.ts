/**
 * Converts values to bytes and back: the {@link Codec} interface, a MessagePack codec that is safe for untrusted input,
 * and helpers for writing a custom codec.
 *
 * @module codec
 */
export type { Codec } from '../base/core/codec.ts';
export { ByteReader, ByteWriter } from '../base/codec/bytes.ts';
export { NotEncodableError } from '../base/codec/encode-error.ts';
export { messagePackCodec, type MessagePackOptions } from '../base/codec/messagepack.ts';
export { MalformedError } from '../base/core/errors.ts';
