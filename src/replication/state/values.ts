import { isBytes } from '../../core/bytes.ts';
import type { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';

/*
 * In commands and snapshots, a value is a type byte followed by its data. Strings and bytes are the most common, and
 * have their own encoding, which is three times as fast as MessagePack.
 */
const UNDEFINED = 0;
const TEXT = 1;
const BYTES = 2;
const MESSAGE_PACK = 3;

const codec = /* @__PURE__ */ messagePackCodec();

/** Encodes a value as its type byte and data. @throws NotEncodableError if the value is not plain data */
export function writeValue(writer: ByteWriter, value: unknown): void {
  if (typeof value === 'string') {
    writer.byte(TEXT);
    writer.text(value.toWellFormed()); // as `seal` and the keys of collections do
  } else if (isBytes(value)) {
    writer.byte(BYTES);
    writer.block(value);
  } else if (value === undefined) {
    writer.byte(UNDEFINED);
  } else {
    const packed = codec.encodeShared!(value);
    writer.byte(MESSAGE_PACK);
    writer.block(packed);
  }
}

/** Reads a value. Byte arrays in it are views of the input. @throws MalformedError */
export function readValue(reader: ByteReader): unknown {
  const kind = reader.byte();
  switch (kind) {
    case UNDEFINED:
      return undefined;
    case TEXT:
      return reader.text();
    case BYTES:
      return reader.block();
    case MESSAGE_PACK:
      return codec.decode(reader.block());
    default:
      throw new MalformedError(`a value is of the unknown kind ${kind}`);
  }
}

/** Skips a value without decoding it. @throws MalformedError */
export function skipValue(reader: ByteReader): void {
  const kind = reader.byte();
  if (kind > MESSAGE_PACK) throw new MalformedError(`a value is of the unknown kind ${kind}`);
  if (kind !== UNDEFINED) reader.skipBlock();
}
