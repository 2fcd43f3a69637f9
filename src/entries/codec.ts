/**
 * Values to bytes and back: the {@link Codec} interface, MessagePack made safe for bytes from outside, and what codecs of a
 * protocol's own are made of.
 *
 * @module codec
 */
export type { Codec } from '../base/core/codec.js';
export { ByteReader, ByteWriter } from '../base/codec/bytes.js';
export { NotEncodableError } from '../base/codec/encode-error.js';
export { messagePackCodec, type MessagePackOptions } from '../base/codec/messagepack.js';
