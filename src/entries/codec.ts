/**
 * Converts values to bytes and back: the {@link Codec} interface, a MessagePack codec that is safe for untrusted input,
 * and helpers for writing a custom codec.
 *
 * @module codec
 */
export type { Codec } from '../core/codec.ts';
export { ByteReader, ByteWriter } from '../core/codec/bytes.ts';
export { NotEncodableError } from '../core/codec/encode-error.ts';
export { messagePackCodec, type MessagePackOptions } from '../core/codec/messagepack.ts';
export { MalformedError } from '../core/errors.ts';
