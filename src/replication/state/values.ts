import type { ByteReader, ByteWriter } from '../../base/codec/bytes.js';
import { messagePackCodec } from '../../base/codec/messagepack.js';
import { isBytes } from '../../base/core/bytes.js';
import { MalformedError } from '../../base/core/errors.js';

/*
 * How commands and snapshots hold a value: a byte for its kind, and the value. Texts and bytes, of which there are most, have a form
 * of their own, which takes a third of the time of MessagePack.
 */
const UNDEFINED = 0;
const TEXT = 1;
const BYTES = 2;
const PACKED = 3;

const codec = /* @__PURE__ */ messagePackCodec();

/** @throws NotEncodableError for what is not plain data */
export function writeValue(writer: ByteWriter, value: unknown): void {
  if (typeof value === 'string') {
    writer.byte(TEXT);
    writer.text(value);
  } else if (isBytes(value)) {
    writer.byte(BYTES);
    writer.block(value);
  } else if (value === undefined) {
    writer.byte(UNDEFINED);
  } else {
    const packed = codec.encodeShared!(value);
    writer.byte(PACKED);
    writer.block(packed);
  }
}

/** A value, whose bytes alias those that are read. @throws MalformedError */
export function readValue(reader: ByteReader): unknown {
  const kind = reader.byte();
  switch (kind) {
    case UNDEFINED:
      return undefined;
    case TEXT:
      return reader.text();
    case BYTES:
      return reader.block();
    case PACKED:
      return codec.decode(reader.block());
    default:
      throw new MalformedError(`a value is of the unknown kind ${kind}`);
  }
}

/** Goes past a value without looking into it. @throws MalformedError */
export function skipValue(reader: ByteReader): void {
  const kind = reader.byte();
  if (kind > PACKED) throw new MalformedError(`a value is of the unknown kind ${kind}`);
  if (kind !== UNDEFINED) reader.skipBlock();
}
